/**
 * Counts the crashes of a job from the records of its tries. A *try* is one run of the job under `maxCrashes`.
 * Its records share its number: `try` (it has begun), `tried` (it has ended in order), `advanced` (a nested job has made progress)
 * and `crowded` (it should have run alone, and could not). A try without `tried` has crashed.
 *
 * - **Progress forgives.** Only the crashes since the last finished call or step count, also that of a nested job.
 * - **Company excuses.** If a last try was not alone, a neighbour may have killed it. That excuse runs out, or two jobs that wait for each
 *   other could crash for ever.
 */
import type { InboxRecords } from "../../log/inbox/records.ts"

export const maxExcuses = 3

export interface Count {
  readonly crashes: number
  readonly excuses: number
}

export const countCrashes = (records: InboxRecords, ticksAtLastProgress: number): Count => {
  const tries = records.listInOrder("try", "job")
  const lastAdvanced = tries.findLastIndex((_, number) => records.get("advanced", "job", number) !== undefined)
  const crashedTries = [...tries.keys()].filter((number) => {
    const isForgiven = number < lastAdvanced || (tries[number + 1]?.ticks ?? Infinity) < ticksAtLastProgress
    return !isForgiven && records.get("tried", "job", number) === undefined
  })
  const crashesInCompany = crashedTries.filter((number) => records.get("crowded", "job", number) !== undefined)
  const excuses = Math.min(crashesInCompany.length, maxExcuses)
  return { crashes: crashedTries.length - excuses, excuses }
}

/** How long a last try may hold up other jobs: 10 seconds, and six times as long after each crash in company. */
export const exclusiveMillisAfter = (excuses: number): number => 10_000 * 6 ** excuses
