/**
 * Polls for work that no request to this process has brought, and knows when the process has nothing left to do. A `WorkPoller`
 * owns the only loop of an idle service.
 *
 * `rows.look` returns a *snapshot*: the rows that are `due`, those that come `next`, and the state of the inbox. A
 * *round* of the inbox works on its due entries. A *task* is a session that runs or waits here. `oldHosts` adopts
 * the work that lies in mailboxes.
 *
 * - **One statement for each poll.** It covers the rows of work and the inbox, and says when either is due next.
 * - **Awake while somebody waits.** During a visit we poll every two seconds, whatever `pollEvery` says.
 */
import { chatOf, type Poll, workLeaseMillis } from "@toolscope/core/internal/shared/chats"
import type { Rounds } from "@toolscope/core/internal/shared/inbox"
import { logWarning } from "@toolscope/core/internal/shared/mistakes"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import type { LogEffect } from "../records.ts"
import type { Dispatch } from "./dispatch.ts"
import type { EarlierHosts } from "./earlierHosts.ts"
import type { Health } from "./figures.ts"
import { makeHealth } from "./health.ts"
import { endsWithin, isHolderDead, sleepInRealTime, realNow } from "./processes.ts"
import type { WorkWindow } from "./timeLeft.ts"
import { handOverTasks } from "./worker.ts"

const minPollMillis = 1_000
const defaultPollMillis = 2_000

/** The time that a holder gets to renew a lease that has run out. */
const leaseGraceMillis = 3_000

export interface WorkPollerOptions {
  readonly dispatch: Dispatch
  readonly oldHosts: EarlierHosts
  readonly inbox?: Rounds
  /** With `"never"`, the log is polled only during a visit or a call of `work`. */
  readonly pollEvery?: number | "never" | undefined
}

export interface WorkPoller {
  /** Counts a request and its response as open until the scope closes. */
  readonly visit: Effect.Effect<void, never, Scope.Scope>
  /** Waits for the work that this process has now, and for all that follows from it. */
  readonly settle: Effect.Effect<void>
  /** Waits for all work and all visits, and gives the queued replies back. Of several calls, the first sets the limit. */
  readonly drain: (millis: number) => Effect.Effect<void>
  /** Does what is due, and returns whether it has ended in time. */
  readonly work: (millis: number) => LogEffect<boolean>
  readonly health: Effect.Effect<Health>
}

/**
 * Sleeps until the time has passed on either clock. A test that moves the application's clock expects the inbox to
 * follow, while other processes live in real time.
 */
const sleepOnAnyClock = (millis: number): Effect.Effect<void> =>
  Effect.raceFirst(sleepInRealTime(millis), Effect.sleep(millis))

const addForScope = <A>(set: Set<A>, member: A): Effect.Effect<unknown, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => set.add(member)),
    () => Effect.sync(() => set.delete(member))
  )

export const makeWorkPoller = Effect.fnUntraced(function* ({
  dispatch,
  oldHosts,
  inbox,
  pollEvery = defaultPollMillis
}: WorkPollerOptions): Effect.fn.Return<WorkPoller, never, Scope.Scope> {
  const { worker } = dispatch
  const { refusedSessions, rows, activity, tasks, timeLeft } = worker
  const inboxRound = yield* FiberHandle.make<void, never>()
  const pollLock = Semaphore.makeUnsafe(1)
  const hasVisits = Latch.makeUnsafe()
  const hasNoVisits = Latch.makeUnsafe(true)
  /** Until then, other processes may still be connecting again after an outage. */
  let recoveringUntil = 0

  const readSnapshot = Effect.gen(function* () {
    const startedAt = yield* realNow
    const exit = yield* Effect.exit(Effect.flatMap(Clock.currentTimeMillis, rows.look))
    const endedAt = yield* realNow
    const suggestsOutage = exit._tag === "Failure" || endedAt - startedAt > leaseGraceMillis
    if (suggestsOutage) recoveringUntil = endedAt + workLeaseMillis
    return yield* exit
  })

  /**
   * Expires the leases that have run out, or whose holder has died, and returns a snapshot from after that. Until
   * `recoveringUntil`, which follows an outage of the log, a holder gets longer to renew.
   */
  const endDeadLeases = Effect.fnUntraced(function* (snapshot: Poll) {
    const leases = snapshot.next.filter(({ holder }) => holder !== null)
    const deadHolders = leases.map(({ holder }) => holder!).filter(isHolderDead)
    if (deadHolders.length === 0 && leases.every(({ dueIn }) => dueIn > 0)) return snapshot
    yield* rows.expire(deadHolders, (yield* realNow) < recoveringUntil ? workLeaseMillis : leaseGraceMillis)
    return yield* readSnapshot
  })

  const runInboxIfDue = Effect.fnUntraced(function* (inboxWorker: Rounds, inboxState: Poll["inbox"]) {
    if (inboxState !== undefined && inboxState.dueIn > 0)
      return yield* inboxWorker.updateGauges(inboxState.tallies, yield* Clock.currentTimeMillis)
    // A `"whole"` round also finds the writes that were cut off, and updates the metrics.
    yield* FiberHandle.run(inboxRound, inboxWorker.runRound("whole"), { onlyIfMissing: true })
  })

  /** Returns the milliseconds until anything is due. */
  const poll = Effect.gen(function* () {
    const snapshot = yield* endDeadLeases(yield* readSnapshot)
    yield* dispatch.startDueWork(snapshot)
    if (timeLeft.isDraining) return defaultPollMillis
    const hasOldRequests = snapshot.hasOldRequests && (yield* oldHosts.adoptRequests(dispatch.wake))
    if (inbox !== undefined) yield* runInboxIfDue(inbox, snapshot.inbox)
    // `refusedSessions` are those that only another process can run, so their due rows need no early poll.
    const mustPollSoon = hasOldRequests || snapshot.due.some(({ session }) => !refusedSessions.has(session))
    return Math.min(
      mustPollSoon ? defaultPollMillis : Infinity,
      snapshot.inbox?.dueIn ?? Infinity,
      ...snapshot.next.map(({ dueIn }) => dueIn)
    )
  }).pipe(pollLock.withPermits(1))

  let hasFailed = false
  const pollOrWarn = Effect.gen(function* () {
    const exit = yield* Effect.exit(poll)
    if (exit._tag === "Failure" && !hasFailed)
      yield* logWarning("toolscope: the work of the chats cannot be read", exit.cause)
    hasFailed = exit._tag === "Failure"
    return exit._tag === "Success" ? exit.value : defaultPollMillis
  })

  /**
   * Sleeps until the next poll is due. `activity`, such as a task that ends, cuts short the part beyond
   * `defaultPollMillis`.
   */
  const pause = Effect.fnUntraced(function* (dueInMillis: number) {
    const pauseMillis = Math.min(
      Math.max(dueInMillis, minPollMillis),
      pollEvery === "never" ? defaultPollMillis : pollEvery
    )
    yield* sleepOnAnyClock(Math.min(pauseMillis, defaultPollMillis))
    const needsFrequentPolls = timeLeft.visits > 0 || (inbox !== undefined && (yield* inbox.needsRounds))
    if (pauseMillis > defaultPollMillis && !needsFrequentPolls)
      yield* Effect.raceFirst(activity.await, sleepOnAnyClock(pauseMillis - defaultPollMillis))
    activity.closeUnsafe()
  })

  if (pollEvery === "never") {
    yield* hasVisits.await.pipe(Effect.andThen(pollOrWarn), Effect.flatMap(pause), Effect.forever, Effect.forkScoped)
  } else {
    const firstPause = pause(yield* pollOrWarn)
    yield* Effect.forkScoped(Effect.andThen(firstPause, Effect.forever(Effect.flatMap(pollOrWarn, pause))))
  }

  const countVisit = (change: number): Effect.Effect<void> =>
    Effect.sync(() => {
      timeLeft.visits += change
      const [toOpen, toClose] = timeLeft.visits > 0 ? [hasVisits, hasNoVisits] : [hasNoVisits, hasVisits]
      toClose.closeUnsafe()
      toOpen.openUnsafe()
      activity.openUnsafe()
    })

  const awaitTasks = Effect.fnUntraced(function* (isAwaited: (session: string) => boolean) {
    for (;;) {
      const session = [...tasks.keys()].find(isAwaited)
      if (session === undefined) return
      yield* tasks.get(session)!.ended.await
    }
  })

  const awaitInbox = Effect.gen(function* () {
    // Wait for a running poll first, because it may begin a round.
    yield* pollLock.withPermits(1)(Effect.void)
    yield* FiberHandle.awaitEmpty(inboxRound)
    yield* inbox?.awaitIdle ?? Effect.void
  })

  const settle = Effect.gen(function* () {
    // Keep the process awake until the running poll has ended, so that even a short request begins the work that its
    // poll finds.
    yield* Effect.acquireUseRelease(
      Effect.sync(() => timeLeft.settling++),
      () => awaitInbox,
      () => Effect.sync(() => timeLeft.settling--)
    )
    const chats = new Set([...tasks.keys()].map(chatOf))
    yield* addForScope(timeLeft.awaitedChats, chats)
    yield* awaitTasks((session) => chats.has(chatOf(session)))
  }).pipe(Effect.scoped)

  const drain: WorkPoller["drain"] = Effect.fnUntraced(function* (millis) {
    const remainingMillis = timeLeft.beginDrain(millis)
    worker.assignSlots()
    const awaitIdle = Effect.andThen(
      hasNoVisits.await,
      awaitTasks(() => true)
    )
    if (yield* endsWithin(awaitIdle, remainingMillis)) timeLeft.finishDrain()
  })

  /**
   * Polls and waits for the tasks until nothing is due soon. Returns `false` if work remains that can no longer begin.
   * `halfwayAt` is the middle of the caller's time limit, after which a process that may be frozen begins no polled
   * work.
   */
  const workUntilIdle = Effect.fnUntraced(function* ({ halfwayAt }: WorkWindow) {
    // Limit the polls that find no task, because the inbox may stay due for a session that only another process can
    // read.
    for (let emptyPolls = 0; emptyPolls < 20; emptyPolls++) {
      const dueInMillis = yield* poll
      if (tasks.size > 0) emptyPolls = 0
      yield* awaitInbox
      const chats = new Set([...tasks.keys()].map(chatOf))
      yield* awaitTasks((session) => chats.has(chatOf(session)))
      // Work that ends after half of the time may leave follow-up work, which can no longer begin. Report that as
      // unfinished.
      const isPastHalfway = timeLeft.now() >= halfwayAt
      if (isPastHalfway && tasks.size === 0 && worker.readWorkStats().unclaimed > refusedSessions.size) return false
      const mayHaveFollowUp = isPastHalfway && chats.size > 0
      if (dueInMillis > leaseGraceMillis && !mayHaveFollowUp) break
      yield* sleepInRealTime(250)
    }
    return true
  })

  const work: WorkPoller["work"] = Effect.fnUntraced(function* (millis) {
    const halfwayAt = pollEvery === "never" ? timeLeft.now() + millis / 2 : Infinity
    const window: WorkWindow = {
      halfwayAt,
      endsAt: timeLeft.now() + millis,
      chats: new Set([...tasks.keys()].map(chatOf))
    }
    yield* addForScope(timeLeft.workWindows, window)
    const isDone = yield* Effect.raceFirst(workUntilIdle(window), Effect.as(sleepInRealTime(millis), false))
    // Hand over the tasks for which nothing keeps the process awake. A serverless function that is frozen with its
    // leases would count as a crash.
    if (!isDone)
      yield* handOverTasks(
        [...tasks].map(([session, task]) => (timeLeft.mayOutlast(window, session) ? undefined : task))
      )
    return isDone
  }, Effect.scoped)

  const visit = Effect.acquireRelease(countVisit(1), () => countVisit(-1))
  return { visit, settle, drain, work, health: yield* makeHealth(worker) }
})
