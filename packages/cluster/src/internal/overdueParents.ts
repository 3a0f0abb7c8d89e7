/**
 * After a downtime, an order and the payment that it runs as a child may both be due: the order's timeout has passed, and a
 * late yes has come for the payment. The order goes first. Otherwise it would report a timeout, and its child would pay all the same.
 *
 * The child waits until the log shows what the order has decided, however slow that is: either the child is stopped, or
 * the order has ended, or it waits for the child again. The same holds for every job above the order.
 */
import { findWaitAfterFailure, isStopMark, readRecords } from "@toolscope/core/internal/shared/inbox"
import {
  findFirstSleepEnd,
  findRestTick,
  isRestTick,
  listParents,
  readLastSleepEnd
} from "@toolscope/core/internal/shared/runners"
import { findAwaitedNow } from "@toolscope/core/internal/shared/signals"
import type { LogError } from "@toolscope/core/Log"
import type { SqlLog } from "@toolscope/durable"
import * as Cache from "effect/Cache"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { Runner } from "../Runner.ts"
import { withRealSleeps } from "./pollClock.ts"
import { RunnerPlaces } from "./requests/places.ts"
import { findRequest, isUnfinished, readJob, type StoredJob } from "./storedJob.ts"

const pollMillis = 500

/** A person may need hours, and a parent may have many children. */
const pollMillisForPerson = 5_000

/** The stored state of an unfinished job that waits, or has waited, for children. */
interface Ancestor {
  readonly parents: ReadonlyArray<string>
  readonly awaitedChildren: ReadonlySet<string>
  readonly isStopping: boolean
  /** Whether a runner continues it. */
  readonly isProgram: boolean
  /** Whether it waits for an operator, as a job does that has diverged or died. */
  readonly needsPerson: boolean
  /** Whether a process has its session open. */
  readonly isRunning: boolean
  /** Whether its log ends with a wait. A busy job stores none, and neither may one that a deploy has cut off. */
  readonly isWaiting: boolean
  /** When the first of its unfinished sleeps and timeouts ends. */
  readonly dueAt: number
  /** What it has done since its last wait. */
  readonly lastSleep: ReturnType<typeof readLastSleepEnd>
}

/** Has `undefined` for a job that has ended. */
export type Ancestors = Cache.Cache<string, Ancestor | undefined>

const listParentIds = ({ records }: StoredJob): ReadonlyArray<string> => listParents(records).map(({ job }) => job)

const readAncestor = Effect.fnUntraced(function* (
  log: SqlLog.SqlLog,
  id: string
): Effect.fn.Return<Ancestor | undefined, LogError> {
  const job = yield* readJob(log, id)
  if (!isUnfinished(job)) return undefined
  const { mail, ticks } = job
  const records = yield* readRecords(log, id)
  const presentWait = findRestTick(ticks)
  return {
    parents: listParentIds(job),
    awaitedChildren: new Set(findAwaitedNow(id, ticks, mail, records).children),
    isStopping: mail.some(isStopMark),
    isProgram: findRequest(job) !== undefined,
    needsPerson: findWaitAfterFailure(records, ticks)?.for === "operator",
    isRunning: job.isTaken === true,
    isWaiting: presentWait !== undefined,
    dueAt: presentWait === undefined ? findFirstSleepEnd(ticks) : (presentWait.wakeAt ?? Infinity),
    lastSleep: readLastSleepEnd(ticks.slice(1 + ticks.findLastIndex(isRestTick)))
  }
})

/** A parent of many children has a long log, so they share a read of it. One that cannot be read holds up no child. */
export const makeAncestors = (log: SqlLog.SqlLog): Effect.Effect<Ancestors> =>
  Cache.make({
    capacity: 1_000,
    timeToLive: pollMillis / 2,
    lookup: (id) => Effect.orElseSucceed(readAncestor(log, id), () => undefined)
  })

/**
 * - `comes`: the parent has yet to run, or has given its child up and is about to stop it.
 * - `needsPerson`: the parent is stuck, and an operator has been told. They will fix it, stop it, or give it up.
 * - `mayNeverCome`: the parent is no Program, or may itself be waiting for this child, as in a finalizer or beside other work.
 */
type PendingDecision = "comes" | "needsPerson" | "mayNeverCome"

/** Returns `undefined` if the parent has nothing to decide about this child. */
const findPendingDecision = (parent: Ancestor, child: string, now: number): PendingDecision | undefined => {
  if (parent.isStopping) return "mayNeverCome"
  const awaitsChild = parent.awaitedChildren.has(child)
  const hasKeptChild = awaitsChild && parent.lastSleep.hasWorkAfterIt
  const isReactingToSleep = parent.lastSleep.hasEnded && !hasKeptChild
  if (parent.dueAt > now && !isReactingToSleep) return undefined
  if (!parent.isProgram) return "mayNeverCome"
  if (parent.needsPerson) {
    const hasYetToDecide = parent.dueAt <= now || !parent.lastSleep.hasWorkAfterIt
    return hasYetToDecide && !parent.isRunning ? "needsPerson" : "mayNeverCome"
  }
  const isAboutToStopChild = parent.isRunning && !awaitsChild
  return parent.isWaiting || isAboutToStopChild ? "comes" : "mayNeverCome"
}

const listPendingDecisions = Effect.fnUntraced(function* (
  ancestors: Ancestors,
  job: StoredJob
): Effect.fn.Return<ReadonlyArray<PendingDecision>, never, Runner> {
  const withRealClock = Effect.provideService(Clock.Clock, Context.get((yield* Runner).cluster, Clock.Clock))
  const now = yield* Clock.currentTimeMillis
  const decisions: Array<PendingDecision> = []
  // a map also visits what is added to it meanwhile
  const parentsByChild = new Map([[job.id, listParentIds(job)]])
  for (const [child, parentIds] of parentsByChild)
    for (const id of parentIds) {
      const parent = yield* withRealClock(Cache.get(ancestors, id))
      if (parent === undefined) continue
      const decision = findPendingDecision(parent, child, now)
      if (decision !== undefined) decisions.push(decision)
      // the jobs above a stopped one have no more to say
      if (!parent.isStopping) parentsByChild.set(id, parent.parents)
    }
  return decisions
})

/** Returns whether the job has waited. For a decision that may never come, it waits at most two leases. */
export const letOverdueParentsGoFirst = Effect.fnUntraced(function* (
  ancestors: Ancestors,
  job: StoredJob
): Effect.fn.Return<boolean, LogError, Runner> {
  if (listParents(job.records).length === 0 || !isUnfinished(job) || job.mail.some(isStopMark)) return false
  let decisions = yield* listPendingDecisions(ancestors, job)
  if (decisions.length === 0) return false
  const { cluster, lease, log } = yield* Runner
  const places = Context.get(cluster, RunnerPlaces)
  const maxPatienceMillis = 2 * Duration.toMillis(lease)
  let patienceMillis = maxPatienceMillis
  while (decisions.length > 0 && patienceMillis > 0) {
    const awaitsPerson = decisions.includes("needsPerson")
    yield* places.lendDuring(withRealSleeps(Effect.sleep(awaitsPerson ? pollMillisForPerson : pollMillis)))
    if (awaitsPerson) patienceMillis = maxPatienceMillis
    else if (!decisions.includes("comes")) patienceMillis -= pollMillis
    const child = yield* readJob(log, job.id)
    if (child.mail.some(isStopMark) || !isUnfinished(child)) break
    decisions = yield* listPendingDecisions(ancestors, child)
  }
  return true
})
