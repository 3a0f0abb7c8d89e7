/**
 * Tells a person once that the job of a `Program` has a long history, as a loop without `Program.again` gets after about
 * 1,000 passes. The job continues.
 *
 * The entry follows from the ticks alone. So it disappears when the job ends, or begins a new round.
 */
import { isUnfinished } from "../job/inbox/stuck.ts"
import { outermostPlaceIn, type Tick } from "../log/encode.ts"
import { longHistoryTicks } from "../log/inbox/signs.ts"
import type { ListedStall } from "../log/inbox/stallRecords.ts"
import { programServicePrefix } from "../log/programMailbox.ts"
import { roundIn } from "../log/rounds.ts"
import { shortHash } from "../run/unsettledWrites.ts"

/** Stands in the entry where others name a tool. */
export const longHistoryTool = "history"

const why = `its history has reached ${longHistoryTicks} ticks, and each wake-up replays them all`

/**
 * The advice in the entry. A job that has begun must replay its stored passes without `Program.again`. So the new code
 * returns that only if `Session.patched` is true, and needs a new name in each pass, because a name keeps its answer.
 */
const error =
  "The job continues, but gets slower. Return Program.again after each pass of its loop, behind Session.patched with a new name in each pass for the jobs that have begun"

/** One large fan-out is no loop, and has no point at which a round could end. */
const hasSeveralFanouts = (ticks: ReadonlyArray<Tick>): boolean => {
  // a tick has one item in `parts` for each run that it changes, and `opened` is present in a run's first
  const runChanges = ticks.flatMap((tick) => tick.parts)
  return runChanges.filter(({ opened, run }) => opened !== undefined && outermostPlaceIn(opened) === run).length > 1
}

/**
 * Returns the entry, if the job needs one. `serviceName` is the stored name of the `Chat` or `Program` that runs the job.
 */
export const findLongHistory = (
  session: string,
  serviceName: string,
  ticks: ReadonlyArray<Tick>
): ListedStall | undefined => {
  if (!serviceName.startsWith(programServicePrefix)) return undefined
  const tickAtLimit = ticks.find(({ seq }) => seq >= longHistoryTicks)
  if (tickAtLimit === undefined || !isUnfinished(ticks) || !hasSeveralFanouts(ticks)) return undefined
  const id = shortHash(session, longHistoryTool, roundIn(ticks))
  return {
    id,
    at: Math.floor(tickAtLimit.time),
    keeper: serviceName,
    tool: longHistoryTool,
    why,
    error,
    canRetry: false
  }
}
