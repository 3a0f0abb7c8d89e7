/**
 * Finds the calls of a run that share a rate limit, once the first attempt has to wait: see `run/windows.ts`.
 *
 * Such a group is known by its number within its run. Each rate limit has a queue, which is known by its name.
 */
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import type { CallSpec } from "../../plan/node.ts"
import type { ParkingEvent } from "../../run/parked.ts"
import type { Run } from "../../run/runState.ts"
import { guardsOf } from "../../tool/build.ts"
import { listParkingQueues } from "../../tool/parking.ts"

interface Group {
  readonly window: number
  readonly calls: Array<number>
  isListed: boolean
}

/** Stands for the limits of a tool whose guards we cannot see. */
const fallbackQueueOf = ({ tool }: CallSpec): string => `tool ${tool.name}`

const listQueuesOf = (spec: CallSpec): ReadonlySet<string> => {
  const listed = Result.try(() =>
    guardsOf(spec.tool).flatMap((guard) => listParkingQueues(guard as object, spec.params))
  )
  // a `key` that throws fails its call when that call starts
  const queues = Result.getOrElse(listed, () => [])
  return new Set(queues.length > 0 ? queues : [fallbackQueueOf(spec)])
}

const groupCallsByQueue = memoize((run: Run): ReadonlyMap<string, Group> => {
  const groups = new Map<string, Group>()
  for (const spec of run.compiled.calls())
    for (const queue of listQueuesOf(spec)) {
      if (!groups.has(queue)) groups.set(queue, { window: groups.size, calls: [], isListed: false })
      groups.get(queue)!.calls.push(spec.index)
    }
  return groups
})

/**
 * Returns no window if the group fits into the run's concurrency. Only the first result lists the group's calls. The log
 * gets a number instead of the queue's name, which may contain a secret.
 */
export const findRateLimitWindow = (
  run: Run,
  spec: CallSpec,
  queue: string
): Pick<ParkingEvent, "window" | "calls"> => {
  const groups = groupCallsByQueue(run)
  const group = groups.get(queue) ?? groups.get(fallbackQueueOf(spec))
  if (group === undefined || group.calls.length <= run.opening.concurrency) return {}
  const { calls, isListed, window } = group
  group.isListed = true
  return isListed ? { window } : { window, calls }
}
