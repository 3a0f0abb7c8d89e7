/**
 * The log of a session, as the engine uses it; and the order in which a program, or a handler, began its runs and got their results.
 *
 * Runs are recognized by their numbers. Parallel branches number theirs in the order in which they come to them, and that depends on when earlier
 * runs ended. So whoever runs again gets each result at the same place among its runs as before:
 *
 * - A result that came before a certain run began comes before it again, and after the same earlier results.
 * - All other results come once every run that the log has has begun.
 *
 * A program that has changed may never begin one of these runs. That is an error: somebody is told if a result has waited for half a minute.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Scope } from "effect/Scope"
import type { LogError } from "../../Log.ts"
import type { Part, PastPart, Turn } from "../log/encode.ts"
import type { CallSpec } from "../plan/node.ts"
import type { Run } from "../run/run.ts"
import type { Instant } from "../run/event.ts"
import type * as Tool from "../../Tool.ts"
import type { Mailbox } from "../log/mailbox.ts"

/** The runs that earlier processes have stored. */
export interface Past {
  /** The parts of the run at this place. */
  readonly of: (place: string) => ReadonlyArray<PastPart> | undefined
  /** The places of the runs inside a call, given its `placeInside`. */
  readonly placesInside: (place: string) => ReadonlyArray<string>
  /** The tools that may have been called there, by name, as far as the program names them. */
  readonly tools: ReadonlyMap<string, Tool.Any>
  /** These runs as the log has them, over tools that do nothing. */
  readonly inside: (place: string) => ReadonlyArray<Run>
  /** The places of a run of the program, and of everything inside it. */
  readonly placesOf: (top: string) => ReadonlyArray<string>
}

/** An effect that this process has run to its end, and can undo. */
export interface Acted<Live> {
  readonly live: Live
  readonly spec: CallSpec
  readonly key: string
  readonly undo: () => Effect.Effect<unknown, unknown, Scope>
}

/** The effects of a call that was left behind in this process. */
export interface Late {
  readonly orders: ReadonlyArray<number>
  /** Whether the fiber undoes them. */
  isDue: boolean
  /** Ends after the call and its undo. */
  fiber?: Fiber.Fiber<void>
}

/** The log of a session, as the engine uses it. */
export interface Storage<Live> {
  /** Collects effects that the undo of a later owner may have overtaken. */
  readonly overtaken: {
    readonly add: (acted: Acted<Live>) => void
    readonly ended: Effect.Effect<unknown>
    /** Tells later owners in this process of a call that was left behind. */
    readonly keep: (late: Late, owner: { readonly isHalted: boolean }) => void
    /** The calls with one of these effects that earlier owners have left behind in this process. */
    readonly earlier: (effects: ReadonlyArray<{ readonly order: number }>) => ReadonlyArray<Late>
  }
  readonly append: (parts: ReadonlyArray<Part>, now: Instant) => void
  /** Waits until everything appended is stored. If the log fails, or belongs to another process, the program ends. */
  readonly flush: Effect.Effect<void, LogError>
  /** Has somebody been waiting for the log since then? In monotonic milliseconds. */
  readonly isAway: (since: number) => boolean
  /** The messages that people have sent to the program. */
  readonly mailbox: Mailbox
  /** The program has ended because it cannot store anything more. Its effects are left to the next process, which may rely on them. */
  readonly isHalted: boolean
  /** No further run begins: the program has ended in this process, or ends soon, and continues when it runs again. */
  readonly isEnding: boolean
  /** The next owner of the session begins whatever has not begun yet: attempts, effects and undos. */
  readonly isHandingOver: boolean
  /** A run of the program will not begin in this process. `end` is called as soon as the program has ended here. */
  readonly postpone: (end: () => void) => void
  /** Something has changed in a run while the session is handed over. */
  readonly changed: () => void
  /** Somebody has interrupted the program as a whole. */
  readonly isInterrupted: boolean
  readonly past: Past
  /** The order in which whoever runs this run gets the results of its runs. */
  readonly turnsOf: (live: Live) => Turns
  /**
   * The program does not ask again for its runs up to `next` whose places begin with `own`: it has their result. Returns their places.
   */
  readonly leaveOut: (own: string, next: string) => ReadonlyArray<string>
  /** The program asks again for the run at this place, whose result the log has. Waits until the result may come. */
  readonly again: (place: string) => Effect.Effect<void>
  /** The program asks for something else than before. */
  readonly diverged: (run: string, why: string) => void
  /** A run of the program itself begins, or has closed. If it was suspended, its owner will not continue in this process. */
  readonly opened: (live: Live) => void
  readonly closed: (live: Live) => void
  /** Only people are waited for in a run of the program. */
  readonly idle: () => void
}

const patience = Duration.seconds(30)

/** The turn of a run, with the place of that. */
export type PastTurn = Turn & { readonly run: string }

interface Waiting {
  readonly place: string
  readonly resume: () => void
}

export class Turns {
  /** Results that have to come in this order, each with the number of runs that began before. */
  private next: Array<{ readonly place: string; readonly begun: number }>
  private begun = 0
  private came: Array<string> = []
  private waiting: Array<Waiting> = []
  private isOver = false
  private watch: Fiber.Fiber<void> | undefined
  private readonly past: Array<PastTurn>
  private readonly clock: Clock.Clock
  private readonly onStuck: ((run: string) => void) | undefined

  /** `onStuck` is told which run does not begin again. */
  constructor(past: ReadonlyArray<PastTurn>, clock: Clock.Clock, onStuck?: (run: string) => void) {
    this.past = [...past]
    this.clock = clock
    this.onStuck = onStuck
    this.next = past.flatMap(({ after }, begun) => after.map((place) => ({ place, begun })))
  }

  /** A run begins. Returns the places of the runs whose results have come since the last one began, unless their order no longer matters. */
  begins(): ReadonlyArray<string> | undefined {
    if (this.isOver) return undefined
    const { came } = this
    this.begun++
    this.came = []
    this.moved()
    // its beginning is stored first
    this.releaseSoon()
    return came
  }

  /** Waits until this result may come. `came` is called when it does, even if whoever waits is interrupted at the same moment. */
  readonly take = (place: string, came?: () => void): Effect.Effect<void> =>
    Effect.callback((resume) => {
      const waiting: Waiting = {
        place,
        resume: () => {
          came?.()
          resume(Effect.void)
        }
      }
      this.waiting.push(waiting)
      this.release()
      return Effect.sync(() => {
        this.waiting = this.waiting.filter((one) => one !== waiting)
        this.watchOver()
        this.skip(place)
      })
    })

  /** Nobody waits for this result any more. */
  skip(place: string): void {
    this.next = this.next.filter((one) => one.place !== place)
    this.releaseSoon()
  }

  /** Its own runs before `next` do not begin again. Returns their places. */
  leaveOut(isOwn: (run: string) => boolean, next: string): ReadonlyArray<string> {
    const from = this.begun
    let end = from
    while (end < this.past.length && this.past[end]!.run !== next) end++
    const between = this.past.slice(from, end)
    const own = between.filter(({ run }) => isOwn(run))
    const rest = between.filter(({ run }) => !isOwn(run))
    const left = new Set(own.map(({ run }) => run))
    // how many of them began before the run at this index
    let count = 0
    const before = between.map(({ run }) => (left.has(run) ? count++ : count))
    // they count as begun, before the others
    this.begun += count
    if (rest.length > 0) this.past.splice(from, between.length, ...own, ...rest)
    const later = this.next.findIndex(({ begun }) => begun > end)
    const results = this.next.splice(0, later === -1 ? this.next.length : later)
    const others = results.flatMap(({ begun, place }) => {
      // a result may stand here as a value, or as an interruption
      if (left.has(place.replace(/[=!]$/, ""))) return []
      return [{ place, begun: begun <= from ? begun : begun + count - (before[begun - from] ?? count) }]
    })
    this.next.unshift(...others)
    this.releaseSoon()
    return [...left]
  }

  /** The owner of these runs was told to end. From now on nothing is held back, and only finalizers begin further runs. */
  end(): void {
    this.isOver = true
    this.release()
  }

  private releaseSoon(): void {
    if (this.waiting.length > 0) queueMicrotask(this.release)
  }

  private readonly release = (): void => {
    for (let one = this.free; one !== undefined; one = this.free) {
      const { place, resume } = one
      this.waiting.splice(this.waiting.indexOf(one), 1)
      this.next.shift()
      this.came.push(place)
      resume()
      this.moved()
    }
    this.watchOver()
  }

  private moved(): void {
    const { watch } = this
    this.watch = undefined
    watch?.interruptUnsafe()
  }

  /** Results that wait have to come soon. */
  private watchOver(): void {
    if (this.waiting.length === 0) return this.moved()
    if (this.watch !== undefined || this.onStuck === undefined) return
    const watch = (this.watch = Effect.runFork(this.clock.sleep(patience)))
    watch.addObserver(() => {
      if (this.watch === watch) this.onStuck?.(this.missing ?? this.next[0]!.place)
    })
  }

  /** The next run that the log has and that has not begun again. */
  get missing(): string | undefined {
    return this.isOver ? undefined : this.past[this.begun]?.run
  }

  /** The next result that may come now. */
  private get free(): Waiting | undefined {
    const [first] = this.next
    if (this.isOver) return this.waiting[0]
    if (first === undefined) return this.missing !== undefined ? undefined : this.waiting[0]
    return this.begun < first.begun ? undefined : this.waiting.find(({ place }) => place === first.place)
  }
}

/** Knows since when the log has been storing something. Time limits pause while that takes long. */
export class Flushing {
  /** Those who wait for the log, in order. */
  private readonly waiting = new Set<{ readonly since: number }>()
  private readonly now: () => number

  constructor(now: () => number) {
    this.now = now
  }

  get since(): number {
    const [first] = this.waiting
    return first?.since ?? Infinity
  }

  watch<E>(flush: Effect.Effect<void, E>): Effect.Effect<void, E> {
    // an interruption may come at any step, and must not leave an entry behind
    return Effect.acquireUseRelease(
      Effect.sync(() => {
        const waiting = { since: this.now() }
        this.waiting.add(waiting)
        return waiting
      }),
      () => flush,
      (waiting) => Effect.sync(() => this.waiting.delete(waiting))
    )
  }
}
