/**
 * The **journal** records in order what a fan-out did. The record is enough to check the guarantees afterwards, and to
 * draw the run.
 *
 * A journal has one *store*, which may refuse a record, and any number of *observers*. An observer never slows a run
 * down: if it reads too slowly, it misses events, and a `journal.dropped` event says how many. If the store refuses
 * an event, no further attempt or commit starts.
 *
 * | `type` | says |
 * | --- | --- |
 * | `fanout.opened`, `fanout.closed` | a fan-out begins, with its plan, contracts and limits; it ends, with its report. Only late results and undos may follow the report |
 * | `fanout.resumed` | another process, or a later run, continues the fan-out |
 * | `call.*`, `attempt.*` | a call is queued, suspended or settled; an attempt starts, is refused, ends or is left behind |
 * | `effect.*` | a write reaches its `Commit.run`, is committed or may have happened, is probed, or is undone |
 * | `question.*` | a question is asked, answered or withdrawn |
 * | `policy.decided`, `stop.*` | a policy has decided; a stop is requested, delivered and observed |
 * | `budget.*`, `session.*` | an attempt reserves its cost and is charged; a session opens, replans and closes |
 * | `response.late` | an attempt that was left behind has ended. This changes nothing |
 *
 * @category Read results
 * @since 0.1.0
 */

// A journal owns the numbering of its events, and one queue per observer.
//
// - **No gaps.** Each stored event takes the next number, whether it is built at once or when somebody reads it.
// - **Observers never block.** A full queue drops events, and its last entry counts them.
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { RunEvent } from "./Format.ts"
import { Event as EventJson } from "./internal/run/schemas.ts"

/**
 * The store refused a record.
 *
 * @category Errors
 * @since 0.1.0
 */
export class JournalError extends Data.TaggedError("JournalError")<{
  readonly reason: { readonly _tag: "Refused"; readonly cause: unknown }
}> {
  override get message(): string {
    return `the journal refused a record: ${String(this.reason.cause)}`
  }
}

/**
 * Tells an observer how many events it was too slow for.
 *
 * @since 0.1.0
 */
export interface Dropped extends Pick<RunEvent, "toolscope" | "session" | "run" | "epoch" | "seq" | "time"> {
  readonly type: "journal.dropped"
  readonly count: number
}

/**
 * @since 0.1.0
 */
export type Event = RunEvent | Dropped

/**
 * The schema of an event.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Event = EventJson satisfies Schema.Codec<Event>

/**
 * An event that the journal has not numbered yet.
 *
 * @since 0.1.0
 */
export type Draft = Event extends infer E ? (E extends Event ? { -readonly [K in keyof E]: E[K] } : never) : never

/**
 * Stores events. `write` gets the events in order and must not block. `flush` waits until everything written is stored,
 * and fails if that is impossible: then no further attempt starts.
 *
 * @since 0.1.0
 */
export interface Store {
  readonly write: (event: Event) => void
  readonly flush: Effect.Effect<void, JournalError>
}

/**
 * @since 0.1.0
 */
export interface Journal {
  /** Numbers an event in place, and passes it to the store and the observers. */
  readonly write: (draft: Draft) => void
  /**
   * Shows an event to the observers without storing it. The event repeats the number of the one before. An observer
   * whose queue is half full does not get it, and `journal.dropped` does not count it.
   */
  readonly show: (draft: Draft) => void
  /** Waits until everything written is stored. */
  readonly flush: Effect.Effect<void, JournalError>
  /**
   * Calls `listener` with each event at the moment when it happens, including those that are only shown. The listener must
   * neither throw nor block. Returns a function that removes it. To read events at your own pace, use `observe`.
   */
  readonly listen: (listener: (event: Event) => void) => () => void
  /**
   * Streams the events from now on. Up to `capacity` events (default 1,024) wait for a slow reader. Further ones are
   * dropped for this reader and counted in a `journal.dropped` event.
   */
  readonly observe: (options?: {
    readonly capacity?: number
  }) => Effect.Effect<Stream.Stream<Event>, never, Scope.Scope>
}

interface Observer {
  readonly queue: Queue.Queue<Event>
  readonly capacity: number
  /** The notice at the end of a full queue, which counts the events that did not fit. */
  dropNotice: { -readonly [K in keyof Dropped]: Dropped[K] } | undefined
}

/** A full queue drops the event, so that the writer never waits. One extra place holds the notice that counts the drops. */
const offerToObserver = (observer: Observer, event: Event): void => {
  const { capacity, queue } = observer
  if (Queue.sizeUnsafe(queue) < capacity) {
    observer.dropNotice = undefined
    Queue.offerUnsafe(queue, event)
  } else if (observer.dropNotice !== undefined) {
    observer.dropNotice.count++
  } else {
    const { epoch, run, seq, session, time } = event
    observer.dropNotice = { toolscope: 1, session, run, epoch, seq, time, type: "journal.dropped", count: 1 }
    Queue.offerUnsafe(queue, observer.dropNotice)
  }
}

/**
 * Makes a journal on a store.
 *
 * @category Constructors
 * @since 0.1.0
 */
export const make = (store: Store): Journal => makeNumberedJournal(store).journal

interface NumberedJournal {
  readonly journal: Journal
  readonly isObserved: () => boolean
  /** Reserves the next number for an event that is built later, so that the numbering has no gap. */
  readonly skipNumber: () => void
}

const makeNumberedJournal = (store: Store): NumberedJournal => {
  const observers = new Set<Observer>()
  const listeners = new Set<(event: Event) => void>()
  let seq = 0
  let lastStoredSeq = 0
  const journal: Journal = {
    write: (draft) => {
      // numbered in place, because some parts are getters that are costly to read
      draft.seq = seq++
      store.write(draft)
      lastStoredSeq = draft.seq
      for (const listener of listeners) listener(draft)
      for (const observer of observers) offerToObserver(observer, draft)
    },
    // An event that is only shown, such as progress, is not stored and takes no number. It may use only half of a
    // queue.
    show: (draft) => {
      draft.seq = lastStoredSeq
      for (const listener of listeners) listener(draft)
      for (const { capacity, queue } of observers) {
        if (Queue.sizeUnsafe(queue) < capacity / 2) Queue.offerUnsafe(queue, draft)
      }
    },
    flush: store.flush,
    listen: (listener) => {
      // wrap the listener, because the same listener may be added twice
      const registration = (event: Event) => {
        listener(event)
      }
      listeners.add(registration)
      return () => void listeners.delete(registration)
    },
    observe: ({ capacity = 1024 } = {}) =>
      Effect.map(
        Effect.acquireRelease(
          Effect.map(Queue.make<Event>({ capacity: capacity + 1, strategy: "dropping" }), (queue) => {
            const observer: Observer = { queue, capacity, dropNotice: undefined }
            observers.add(observer)
            return observer
          }),
          (observer) => {
            observers.delete(observer)
            return Queue.shutdown(observer.queue)
          }
        ),
        ({ queue }) => Stream.fromQueue(queue)
      )
  }
  const skipNumber = () => {
    lastStoredSeq = seq++
  }
  return { journal, isObserved: () => listeners.size + observers.size > 0, skipNumber }
}

/**
 * A journal in memory. `events` holds everything written so far.
 *
 * @since 0.1.0
 */
export interface Memory extends Journal {
  readonly events: ReadonlyArray<Event>
}

/**
 * Builds the event of a node when somebody reads it. Only the builder knows what `kind` means.
 *
 * @internal
 */
export interface Builder {
  readonly build: (time: number, node: number, kind: number) => Draft
}

/**
 * Writes an event that nobody has built yet.
 *
 * @internal
 */
export type WriteLater = (builder: Builder, time: number, node: number, kind: number) => void

/** Not enumerable: whoever copies a journal to replace its `write` gets every event there. */
const lazyStateKey = Symbol("later")

interface LazyState {
  readonly events: LazyEvents | undefined
  readonly write: WriteLater
}

/**
 * A journal in memory builds the event when somebody reads it. Every other journal gets it at once.
 *
 * @internal
 */
export const writeLaterOf = (journal: Journal & { readonly [lazyStateKey]?: LazyState }): WriteLater =>
  journal[lazyStateKey]?.write ?? ((builder, time, node, kind) => journal.write(builder.build(time, node, kind)))

/** One getter for all journals: V8 keeps getters in hidden classes, which would hold every journal in memory until the next full collection. */
const eventsGetter = {
  enumerable: true,
  get(this: { readonly [lazyStateKey]: LazyState }): ReadonlyArray<Event> {
    return this[lazyStateKey].events!.read()
  }
}

/** The same event for each node from `first` to `last`. `kind` tells the builder which event that is. */
interface EventRange {
  readonly builder: Builder
  readonly time: number
  readonly kind: number
  readonly first: number
  last: number
}

/** The events of a journal in memory. Until somebody reads them, calls that start or end together share one entry. */
class LazyEvents {
  private readonly built: Array<Event> = []
  /** `undefined` once somebody has the events. */
  private unbuilt: Array<Event | EventRange> | undefined = []
  /** The last entry, if that is a range. */
  private range: EventRange | undefined

  add(event: Event): void {
    const list = this.unbuilt ?? this.built
    list.push(event)
    this.range = undefined
  }

  /** Returns whether the event could be added without building it. */
  addLater(builder: Builder, time: number, node: number, kind: number): boolean {
    const { range, unbuilt } = this
    if (unbuilt === undefined) return false
    if (range?.last === node - 1 && range.kind === kind && range.time === time && range.builder === builder)
      range.last = node
    else unbuilt.push((this.range = { builder, time, kind, first: node, last: node }))
    return true
  }

  read(): ReadonlyArray<Event> {
    const { built, unbuilt = [] } = this
    this.unbuilt = this.range = undefined
    for (const entry of unbuilt) {
      if ("type" in entry) built.push(entry)
      else
        for (let node = entry.first; node <= entry.last; node++)
          built.push(Object.assign(entry.builder.build(entry.time, node, entry.kind), { seq: built.length }))
    }
    return built
  }
}

/**
 * Makes a journal in memory, which refuses nothing.
 *
 * @category Constructors
 * @since 0.1.0
 */
export const memory = (): Memory =>
  Object.defineProperty(makeLazyJournal(new LazyEvents()), "events", eventsGetter) as Memory

/**
 * Makes a journal that stores nothing, and builds an event only for its observers.
 *
 * @internal
 */
export const unstored = (): Journal => makeLazyJournal(undefined)

const makeLazyJournal = (events: LazyEvents | undefined): Journal => {
  const { isObserved, journal, skipNumber } = makeNumberedJournal({
    write: (event) => events?.add(event),
    flush: Effect.void
  })
  const write: WriteLater = (builder, time, node, kind) => {
    if (!isObserved() && (events?.addLater(builder, time, node, kind) ?? true)) skipNumber()
    else journal.write(builder.build(time, node, kind))
  }
  return Object.defineProperty(journal, lazyStateKey, { value: { events, write } satisfies LazyState })
}

/**
 * The journal that fan-outs write to. By default, no events are stored, but you can observe them through the `journal` of
 * a handle or a session.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Journal, Plan } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const journal = Journal.memory()
 * const plan = Plan.effect(Effect.succeed(1), Contract.readOnly)
 * await Effect.runPromise(Fanout.run(plan).pipe(Effect.provideService(Journal.Current, journal)))
 * console.log(journal.events.map((event) => event.type).join(" "))
 * // => fanout.opened call.queued attempt.started attempt.ended call.settled fanout.drained fanout.closed
 * ```
 *
 * @category Services
 * @since 0.1.0
 */
export const Current: Context.Reference<Journal | undefined> = Context.Reference<Journal | undefined>(
  "@toolscope/core/Journal",
  { defaultValue: () => undefined }
)
