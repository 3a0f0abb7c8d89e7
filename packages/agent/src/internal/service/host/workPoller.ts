/**
 * Looks for work that no request to this process has brought, and knows when the process has nothing left to do. A `WorkPoller`
 * owns the only loop of an idle service.
 *
 * - **One statement for each look.** It covers the rows of work and the inbox, and says when either is due next.
 * - **Awake while somebody waits.** During a visit we look every two seconds, whatever `pollEvery` says.
 */
import { chatOf, type Look, workLease } from "@toolscope/core/internal/shared/chats"
import type { Rounds } from "@toolscope/core/internal/shared/inbox"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { Stored } from "../records.ts"
import type { Dispatch } from "./dispatch.ts"
import type { EarlierHosts } from "./earlierHosts.ts"
import type { Health } from "./figures.ts"
import { makeHealth } from "./health.ts"
import { endsWithin, isGone, reallySleep, realNow } from "./processes.ts"
import type { Shift } from "./timeLeft.ts"
import { handOver } from "./worker.ts"

/** Milliseconds: between two looks, at least and usually; and from the warning to the end of a lease. */
const [shortestPause, usualPause, grace] = [1_000, 2_000, 3_000]

export interface WorkPollerOptions {
  readonly dispatch: Dispatch
  readonly earlier: EarlierHosts
  readonly inbox?: Rounds
  /** With `"never"`, only a visit or `work` looks. */
  readonly pollEvery?: number | "never" | undefined
}

export interface WorkPoller {
  /** Counts a request and its response as open until the scope closes. */
  readonly visit: Effect.Effect<void, never, Scope.Scope>
  /** Waits for the work that this process has now, and for all that follows from it. */
  readonly settle: Effect.Effect<void>
  /** Waits for all work and all visits, and gives the queued answers back. Of several calls, the first sets the limit. */
  readonly drain: (millis: number) => Effect.Effect<void>
  /** Does what is due, and returns whether it has ended in time. */
  readonly work: (millis: number) => Stored<boolean>
  readonly health: Effect.Effect<Health>
}

/** A test that moves the application's clock expects the inbox to follow, while other processes live in real time. */
const sleepOnAnyClock = (millis: number): Effect.Effect<void> =>
  Effect.raceFirst(reallySleep(millis), Effect.sleep(millis))

const listed = <A>(among: Set<A>, one: A): Effect.Effect<unknown, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => among.add(one)),
    () => Effect.sync(() => among.delete(one))
  )

export const makeWorkPoller = Effect.fnUntraced(function* ({
  dispatch,
  earlier,
  inbox,
  pollEvery = usualPause
}: WorkPollerOptions): Effect.fn.Return<WorkPoller, never, Scope.Scope> {
  const { worker } = dispatch
  const { refusals, rows, stirred, tasks, timeLeft } = worker
  const [rounds, looking] = [yield* FiberHandle.make<void, never>(), Semaphore.makeUnsafe(1)]
  const [visited, unvisited] = [Latch.makeUnsafe(), Latch.makeUnsafe(true)]
  /** Until then, other processes may still be connecting again after an outage. */
  let shakyUntil = 0

  const read = Effect.gen(function* () {
    const began = yield* realNow
    const exit = yield* Effect.exit(Effect.flatMap(Clock.currentTimeMillis, rows.look))
    const ended = yield* realNow
    if (exit._tag === "Failure" || ended - began > grace) shakyUntil = ended + workLease
    return yield* exit
  })

  const endDeadLeases = Effect.fnUntraced(function* (found: Look) {
    const leases = found.next.filter(({ holder }) => holder !== null)
    const gone = leases.map(({ holder }) => holder!).filter(isGone)
    if (gone.length === 0 && leases.every(({ dueIn }) => dueIn > 0)) return found
    yield* rows.expire(gone, (yield* realNow) < shakyUntil ? workLease : grace)
    return yield* read
  })

  const tendInbox = Effect.fnUntraced(function* (rounder: Rounds, state: Look["inbox"]) {
    if (state !== undefined && state.dueIn > 0)
      return yield* rounder.measure(state.tallies, yield* Clock.currentTimeMillis)
    yield* FiberHandle.run(rounds, rounder.round("whole"), { onlyIfMissing: true })
  })

  /** Returns the milliseconds until anything is due. */
  const look = Effect.gen(function* () {
    const found = yield* endDeadLeases(yield* read)
    yield* dispatch.resume(found)
    if (timeLeft.isDraining) return usualPause
    const hasOldRequests = found.hasOldRequests && (yield* earlier.adopt(dispatch.wake))
    if (inbox !== undefined) yield* tendInbox(inbox, found.inbox)
    const mustReturn = hasOldRequests || found.due.some(({ session }) => !refusals.has(session))
    return Math.min(
      mustReturn ? usualPause : Infinity,
      found.inbox?.dueIn ?? Infinity,
      ...found.next.map(({ dueIn }) => dueIn)
    )
  }).pipe(looking.withPermits(1))

  let hasFailed = false
  const lookQuietly = Effect.gen(function* () {
    const exit = yield* Effect.exit(look)
    if (exit._tag === "Failure" && !hasFailed)
      yield* Effect.logWarning("toolscope: the work of the chats cannot be read", exit.cause)
    hasFailed = exit._tag === "Failure"
    return exit._tag === "Success" ? exit.value : usualPause
  })

  const pause = Effect.fnUntraced(function* (dueIn: number) {
    const whole = Math.min(Math.max(dueIn, shortestPause), pollEvery === "never" ? usualPause : pollEvery)
    yield* sleepOnAnyClock(Math.min(whole, usualPause))
    const isNeeded = timeLeft.visits > 0 || (inbox !== undefined && (yield* inbox.needsRounds))
    if (whole > usualPause && !isNeeded) yield* Effect.raceFirst(stirred.await, sleepOnAnyClock(whole - usualPause))
    stirred.closeUnsafe()
  })

  if (pollEvery === "never") {
    yield* visited.await.pipe(Effect.andThen(lookQuietly), Effect.flatMap(pause), Effect.forever, Effect.forkScoped)
  } else {
    const first = pause(yield* lookQuietly)
    yield* Effect.forkScoped(Effect.andThen(first, Effect.forever(Effect.flatMap(lookQuietly, pause))))
  }

  const countVisit = (change: number): Effect.Effect<void> =>
    Effect.sync(() => {
      timeLeft.visits += change
      const [opens, closes] = timeLeft.visits > 0 ? [visited, unvisited] : [unvisited, visited]
      closes.closeUnsafe()
      opens.openUnsafe()
      stirred.openUnsafe()
    })

  const awaitTasks = Effect.fnUntraced(function* (counts: (session: string) => boolean) {
    for (;;) {
      const session = [...tasks.keys()].find(counts)
      if (session === undefined) return
      yield* tasks.get(session)!.ended.await
    }
  })

  const awaitInbox = Effect.gen(function* () {
    yield* looking.withPermits(1)(Effect.void)
    yield* FiberHandle.awaitEmpty(rounds)
    yield* inbox?.idle ?? Effect.void
  })

  const settle = Effect.gen(function* () {
    // a short request must still get to begin what its own look finds
    yield* Effect.acquireUseRelease(
      Effect.sync(() => timeLeft.settling++),
      () => awaitInbox,
      () => Effect.sync(() => timeLeft.settling--)
    )
    const chats = new Set([...tasks.keys()].map(chatOf))
    yield* listed(timeLeft.awaited, chats)
    yield* awaitTasks((session) => chats.has(chatOf(session)))
  }).pipe(Effect.scoped)

  const drain: WorkPoller["drain"] = Effect.fnUntraced(function* (millis) {
    const left = timeLeft.beginDrain(millis)
    worker.advance()
    const idle = Effect.andThen(
      unvisited.await,
      awaitTasks(() => true)
    )
    if (yield* endsWithin(idle, left)) timeLeft.finishDrain()
  })

  const workAll = Effect.fnUntraced(function* ({ halfAt }: Shift) {
    // the inbox may stay due for a session that only another process can read
    for (let emptyLooks = 0; emptyLooks < 20; emptyLooks++) {
      const dueIn = yield* look
      if (tasks.size > 0) emptyLooks = 0
      yield* awaitInbox
      const chats = new Set([...tasks.keys()].map(chatOf))
      yield* awaitTasks((session) => chats.has(chatOf(session)))
      // work that has ended late may have left some that follows from it
      const isLate = timeLeft.now() >= halfAt
      if (isLate && tasks.size === 0 && worker.figures().unclaimed > refusals.size) return false
      if (dueIn > grace && !(isLate && chats.size > 0)) break
      yield* reallySleep(250)
    }
    return true
  })

  const work: WorkPoller["work"] = Effect.fnUntraced(function* (millis) {
    const halfAt = pollEvery === "never" ? timeLeft.now() + millis / 2 : Infinity
    const shift: Shift = { halfAt, endsAt: timeLeft.now() + millis, chats: new Set([...tasks.keys()].map(chatOf)) }
    yield* listed(timeLeft.shifts, shift)
    const isDone = yield* Effect.raceFirst(workAll(shift), Effect.as(reallySleep(millis), false))
    // a function that is frozen with its leases would count as a crash
    if (!isDone)
      yield* handOver([...tasks].map(([session, task]) => (timeLeft.outlasts(shift, session) ? undefined : task)))
    return isDone
  }, Effect.scoped)

  const visit = Effect.acquireRelease(countVisit(1), () => countVisit(-1))
  return { visit, settle, drain, work, health: yield* makeHealth(worker) }
})
