/**
 * Looks for work that no request to this process has brought, and knows when the process has nothing left to do. A `Watch`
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
import { endsWithin, isGone, reallySleep, realNow } from "./processes.ts"
import { handOver } from "./worker.ts"

/** Milliseconds: between two looks, at least and usually; and from the warning to the end of a lease. */
const [shortestPause, usualPause, grace] = [1_000, 2_000, 3_000]

export interface WatchOptions {
  readonly dispatch: Dispatch
  readonly earlier: EarlierHosts
  readonly inbox?: Rounds
  /** With `"never"`, only a visit or `work` looks. */
  readonly pollEvery?: number | "never" | undefined
}

export interface Watch {
  /** Counts a request and its response as open until the scope closes. */
  readonly visit: Effect.Effect<void, never, Scope.Scope>
  /** Waits for the work that this process has now, and for all that follows from it. */
  readonly settle: Effect.Effect<void>
  /** Waits for all work and all visits, and takes no further work meanwhile. Of several calls, the first sets the limit. */
  readonly drain: (millis: number) => Effect.Effect<void>
  /** Does what is due, and returns whether it has ended in time. */
  readonly work: (millis: number) => Stored<boolean>
}

/** A test that moves the application's clock expects the inbox to follow, while other processes live in real time. */
const sleepOnAnyClock = (millis: number): Effect.Effect<void> =>
  Effect.raceFirst(reallySleep(millis), Effect.sleep(millis))

export const makeWatch = Effect.fnUntraced(function* ({
  dispatch,
  earlier,
  inbox,
  pollEvery = usualPause
}: WatchOptions): Effect.fn.Return<Watch, never, Scope.Scope> {
  const { refusals, rows, stirred, tasks } = dispatch.worker
  const [rounds, looking] = [yield* FiberHandle.make<void, never>(), Semaphore.makeUnsafe(1)]
  const [visited, unvisited] = [Latch.makeUnsafe(), Latch.makeUnsafe(true)]
  let visits = 0
  let drainsUntil = -Infinity
  /** A service may outlive the routes that have drained it, and must then look again. */
  const isDraining = (now: number): boolean => now < drainsUntil + grace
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
    if (isDraining(yield* realNow)) return usualPause
    yield* dispatch.resume(found.due)
    const hasOldRequests = found.hasOldRequests && (yield* earlier.adopt(dispatch))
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
    const isNeeded = visits > 0 || (inbox !== undefined && (yield* inbox.needsRounds))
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
      visits += change
      const [opens, closes] = visits > 0 ? [visited, unvisited] : [unvisited, visited]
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

  /** The chats for which each caller of `settle` waits. */
  const awaited = new Set<ReadonlySet<string>>()
  const isAwaited = (session: string): boolean => [...awaited.values()].some((chats) => chats.has(chatOf(session)))

  const settle = Effect.gen(function* () {
    yield* looking.withPermits(1)(Effect.void)
    yield* FiberHandle.awaitEmpty(rounds)
    yield* inbox?.idle ?? Effect.void
    const chats = new Set([...tasks.keys()].map(chatOf))
    awaited.add(chats)
    yield* Effect.ensuring(
      awaitTasks((session) => chats.has(chatOf(session))),
      Effect.sync(() => awaited.delete(chats))
    )
  })

  const drain: Watch["drain"] = Effect.fnUntraced(function* (millis) {
    const now = yield* realNow
    if (!isDraining(now)) drainsUntil = now + millis
    yield* endsWithin(
      Effect.andThen(
        unvisited.await,
        awaitTasks(() => true)
      ),
      drainsUntil - now
    )
  })

  const workAll = Effect.gen(function* () {
    // the inbox may stay due for a session that only another process can read
    for (let emptyLooks = 0; emptyLooks < 20; emptyLooks++) {
      const dueIn = yield* look
      if (tasks.size > 0) emptyLooks = 0
      yield* settle
      if (dueIn > grace) break
      yield* reallySleep(250)
    }
    return true
  })

  const work: Watch["work"] = Effect.fnUntraced(function* (millis) {
    const isDone = yield* Effect.raceFirst(workAll, Effect.as(reallySleep(millis), false))
    // a function that is frozen with its leases would count as a crash
    const isKeptAwake = pollEvery !== "never" || visits > 0
    if (!isDone && !isKeptAwake)
      yield* handOver([...tasks].map(([session, task]) => (isAwaited(session) ? undefined : task)))
    return isDone
  })

  return { visit: Effect.acquireRelease(countVisit(1), () => countVisit(-1)), settle, drain, work }
})
