/**
 * Does the work of one service in this process. A `Worker` owns one fiber for each session that runs or waits here, and
 * the leases of those that run.
 *
 * - **Due until done.** A row is removed only after work that began behind its last request has ended.
 * - **Only running work is held.** So another process may take what waits here, and a crash does not count against it.
 * - **A handover counts against nobody.**
 */
import type { Log } from "@toolscope/core"
import { chatOf, type OpenWorkRows, WorkKey, type WorkRow, type WorkRows } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Scope from "effect/Scope"
import type { Store } from "../../options/host.ts"
import { patiently } from "../events/writer.ts"
import { ownerOf } from "../owners.ts"
import { mailboxRows } from "./mailboxRows.ts"
import { endsWithin, enter, inRealTime, isGone, readHolder, reallySleep } from "./processes.ts"
import { Queue, type Ticket } from "./queue.ts"

/** Work is given up after so many crashes without progress. */
export const maxCrashes = 3

export interface Job extends Pick<WorkRow, "crashes" | "failures" | "session"> {
  /** False if this only repeats a try that has failed. */
  readonly isRequested: boolean
  readonly onProgress: () => void
}

/** Work that must be tried again. */
export interface Later {
  readonly dueIn: number
  /** Whether those who wait for this work have been told. */
  readonly isServed: boolean
  /** Present if only another process can do it. The others may then try at once. */
  readonly refusal?: Log.LogError
}

export interface WorkerOptions {
  readonly log: Store
  readonly service: string
  readonly work: (job: Job) => Effect.Effect<Later | undefined>
  readonly isRouted: boolean
  readonly concurrency?: number | undefined
  /** Runs before a session waits for its turn. */
  readonly onQueued?: (session: string) => Effect.Effect<void>
  /** Gets the lasting failures of the log. */
  readonly onOutage?: (session: string, error: Log.LogError) => void
}

/** A session that runs or waits in this process. */
export interface Task {
  readonly ended: Latch.Latch
  user: string | undefined
  /** The row after a request that its fiber may not have seen. */
  next: WorkRow | undefined
  fiber?: Fiber.Fiber<void>
}

export interface Worker {
  readonly rows: WorkRows
  readonly tasks: ReadonlyMap<string, Task>
  /** The sessions that this process cannot run, and leaves alone for now. */
  readonly refusals: ReadonlyMap<string, Log.LogError>
  /** Opens when a task ends. */
  readonly stirred: Latch.Latch
  readonly isClosed: () => boolean
  readonly hasRoom: (session: string) => boolean
  /** Begins the work of a row, unless a living process has it. */
  readonly offer: (row: WorkRow, from: "request" | "look", user?: string) => void
  /** Lets a session skip the queue until the scope closes. */
  readonly urge: (session: string) => Effect.Effect<unknown, never, Scope.Scope>
}

export const handOver = (tasks: Iterable<Task | undefined>): Effect.Effect<void> =>
  Fiber.interruptAll([...tasks].flatMap((task) => task?.fiber ?? []))

const makeTicket = (session: string, crashes: number): Ticket => ({
  session,
  isAnswer: session === chatOf(session),
  isSuspect: crashes >= maxCrashes - 1
})

export const makeWorker = Effect.fnUntraced(function* ({
  concurrency = Infinity,
  isRouted,
  log,
  onOutage,
  onQueued,
  service,
  work
}: WorkerOptions): Effect.fn.Return<Worker, never, Scope.Scope> {
  const self = JSON.stringify({ ...(yield* enter), isRouted })
  const rows =
    (log as { readonly [WorkKey]?: OpenWorkRows })[WorkKey]?.(service, self) ?? mailboxRows(log, service, self)
  const tasks = new Map<string, Task>()
  const refusals = new Map<string, Log.LogError>()
  const urgent: Array<string> = []
  const queue = new Queue(concurrency, (session) => urgent.includes(session))
  const held = new Set<string>()
  const [holdsAny, stirred] = [Latch.makeUnsafe(), Latch.makeUnsafe()]

  // forked first, so that it outlives the handovers
  yield* Effect.gen(function* () {
    for (let isRenewed = true; ;) {
      yield* holdsAny.await
      yield* reallySleep(isRenewed ? 3_000 : 500)
      if (held.size === 0) holdsAny.closeUnsafe()
      else isRenewed = yield* Effect.isSuccess(inRealTime(Effect.timeout(rows.renew([...held]), "5 seconds")))
    }
  }).pipe(Effect.forkScoped)

  // in sequence, a shutdown would take one drain for each chat, while the others begin new calls
  const scope = yield* Scope.fork(yield* Effect.scope, "parallel")
  let isClosed = false
  yield* Effect.addFinalizer(() => Effect.sync(() => (isClosed = true)))
  // a request may come from a handler, whose session must not own the new fiber
  const runFork = Effect.runForkWith(yield* Effect.context())
  const fork = (effect: Effect.Effect<void>) => Fiber.runIn(runFork(Effect.andThen(Effect.yieldNow, effect)), scope)

  /** A host that routes has decided that the other holder is dead. */
  const mayReplace = (holder: string): boolean => isGone(holder) || (isRouted && readHolder(holder)?.isRouted === true)

  /** Returns the row if a request has come meanwhile. */
  const conclude = Effect.fnUntraced(function* (taken: WorkRow, later: Later | undefined) {
    const { failures, served, session, wanted } = taken
    if (later === undefined) {
      if (yield* rows.finish(taken)) return undefined
      return yield* rows.release({ ...taken, served: wanted, crashes: 0, failures: 0 }, 0)
    }
    const { dueIn, isServed, refusal } = later
    const counts = { served: isServed ? wanted : served, failures: failures + 1 }
    const row = yield* rows.release({ ...taken, ...counts }, refusal === undefined ? dueIn : 0)
    if (row === undefined) yield* rows.request({ session, takes: false, dueIn })
    if (refusal === undefined) return row?.wanted === wanted ? undefined : row
    refusals.set(session, refusal)
    fork(Effect.map(reallySleep(dueIn), () => void refusals.delete(session)))
    return undefined
  })

  const runHeld = (taken: WorkRow, ticket: Ticket): Effect.Effect<WorkRow | undefined, Log.LogError> => {
    const { session } = taken
    let row = taken
    const onProgress = (): void => {
      // the results of an answer that is being given up are no progress
      if (row.crashes === 0 || row.crashes >= maxCrashes) return
      row = { ...row, crashes: 0 }
      ticket.isSuspect = false
      // first, because the next suspect may end this process
      fork(Effect.map(Effect.ignore(rows.forgive(session)), () => queue.advance()))
    }
    held.add(session)
    holdsAny.openUnsafe()
    return work({ ...taken, isRequested: taken.wanted > taken.served, onProgress }).pipe(
      Effect.flatMap((later) => patiently(conclude(row, later), (error) => onOutage?.(session, error))),
      Effect.onInterrupt(() => endsWithin(Effect.ignore(rows.release(row, 0)), 1_000)),
      Effect.ensuring(Effect.sync(() => held.delete(session)))
    )
  }

  const runInTurn = Effect.fnUntraced(function* (task: Task, known: WorkRow) {
    const { holder, session } = known
    const isOfOther = holder !== null && holder !== self
    let row = isOfOther ? yield* rows.take(session, holder) : known
    if (row === undefined) return undefined
    const ticket = makeTicket(session, row.crashes)
    yield* Effect.addFinalizer(() => Effect.sync(() => queue.leave(ticket)))
    if (!queue.enter(ticket)) {
      if (row.holder === self) yield* rows.release(row, 0)
      row = undefined
      yield* onQueued?.(session) ?? Effect.void
      task.user ??= yield* ownerOf(log, chatOf(session))
      yield* Effect.callback<void>((resume) => queue.wait(ticket, task.user, () => resume(Effect.void)))
    }
    if (row?.holder !== self) {
      task.next = undefined
      row = yield* rows.take(session)
    }
    return row && (yield* runHeld(row, ticket))
  }, Effect.scoped)

  const serve = Effect.fnUntraced(function* (task: Task, first: WorkRow) {
    const { session } = first
    // the row stays, so a later look finds it
    const giveUp = (error: Log.LogError) =>
      Effect.as(
        Effect.sync(() => onOutage?.(session, error)),
        undefined
      )
    for (let row: WorkRow | undefined = first; row !== undefined;) {
      const again: WorkRow | undefined = yield* Effect.catch(runInTurn(task, row), giveUp)
      row = again ?? (task.next && { ...task.next, holder: null })
      task.next = undefined
    }
    tasks.delete(session)
  })

  const offer: Worker["offer"] = (row, from, user) => {
    const { holder, session } = row
    if (isClosed || (from === "look" && refusals.has(session))) return
    const known = tasks.get(session)
    if (known !== undefined) {
      if (from === "request") known.next = row
      return
    }
    if (holder !== null && holder !== self && !mayReplace(holder)) return void stirred.openUnsafe()
    const task: Task = { ended: Latch.makeUnsafe(), user, next: undefined }
    tasks.set(session, task)
    task.fiber = fork(serve(task, row))
    task.fiber.addObserver(() => {
      if (tasks.get(session) === task) tasks.delete(session)
      task.ended.openUnsafe()
      stirred.openUnsafe()
    })
  }

  const urge: Worker["urge"] = (session) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        urgent.push(session)
        queue.advance()
      }),
      () => Effect.sync(() => urgent.splice(urgent.indexOf(session), 1))
    )

  const hasRoom = (session: string): boolean => !isClosed && !tasks.has(session) && queue.mayRun(makeTicket(session, 0))
  return { rows, tasks, refusals, stirred, isClosed: () => isClosed, hasRoom, offer, urge }
})
