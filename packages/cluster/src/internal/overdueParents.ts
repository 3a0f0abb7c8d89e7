/**
 * After a downtime, a job and its child may both be due. The parent goes first, because its timeout or its stop may be
 * about to stop that child. Otherwise it would report a timeout, and the child would pay all the same.
 */
import { isStopMark } from "@toolscope/core/internal/shared/inbox"
import { findRestTick, isRestTick, listParents } from "@toolscope/core/internal/shared/runners"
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
import { isUnfinished, readJob, type StoredJob } from "./storedJob.ts"

/** Within this time, a parent that has woken has sent its stops. */
const pauseMillis = 500

interface Ancestor {
  readonly parents: ReadonlyArray<string>
  /** When its last wait has ended, or will end by itself. */
  readonly dueAt: number
  /** Whether it has run since. */
  readonly hasWoken: boolean
}

export type Ancestors = Cache.Cache<string, Ancestor>

const unreadable: Ancestor = { parents: [], dueAt: Infinity, hasWoken: false }

const listParentIds = ({ records }: StoredJob): ReadonlyArray<string> => listParents(records).map(({ job }) => job)

const toAncestor = (job: StoredJob): Ancestor => {
  const parents = listParentIds(job)
  if (!isUnfinished(job)) return { parents, dueAt: Infinity, hasWoken: false }
  if (job.mail.some(isStopMark)) return { parents, dueAt: 0, hasWoken: false }
  const dueAt = job.ticks.findLast(isRestTick)?.wakeAt ?? Infinity
  return { parents, dueAt, hasWoken: findRestTick(job.ticks) === undefined }
}

/** A parent of many children has a long log, so they share a read of it. One that cannot be read holds up no child. */
export const makeAncestors = (log: SqlLog.SqlLog): Effect.Effect<Ancestors> =>
  Cache.make({
    capacity: 1_000,
    timeToLive: pauseMillis / 2,
    lookup: (id) => Effect.match(readJob(log, id), { onSuccess: toAncestor, onFailure: () => unreadable })
  })

const listDueAncestors = Effect.fnUntraced(function* (
  ancestors: Ancestors,
  child: StoredJob
): Effect.fn.Return<ReadonlyArray<Ancestor>, never, Runner> {
  const withRealClock = Effect.provideService(Clock.Clock, Context.get((yield* Runner).cluster, Clock.Clock))
  const due: Array<Ancestor> = []
  // a set also visits what is added to it meanwhile
  const ids = new Set(listParentIds(child))
  for (const id of ids) {
    const ancestor = yield* withRealClock(Cache.get(ancestors, id))
    if (ancestor.dueAt <= (yield* Clock.currentTimeMillis)) due.push(ancestor)
    for (const parent of ancestor.parents) ids.add(parent)
  }
  return due
})

/** Returns whether the job has waited. A parent that cannot run, as after a divergence, holds it up for two leases. */
export const letOverdueParentsGoFirst = Effect.fnUntraced(function* (
  ancestors: Ancestors,
  job: StoredJob
): Effect.fn.Return<boolean, LogError, Runner> {
  if (listParents(job.records).length === 0 || !isUnfinished(job) || job.mail.some(isStopMark)) return false
  let due = yield* listDueAncestors(ancestors, job)
  if (due.length === 0) return false
  const { cluster, lease, log } = yield* Runner
  const pause = Context.get(cluster, RunnerPlaces).lendDuring(withRealSleeps(Effect.sleep(pauseMillis)))
  for (let leftMillis = 2 * Duration.toMillis(lease); leftMillis > 0; leftMillis -= pauseMillis) {
    yield* pause
    if (due.every(({ hasWoken }) => hasWoken) || (yield* readJob(log, job.id)).mail.some(isStopMark)) break
    due = yield* listDueAncestors(ancestors, job)
  }
  return true
})
