/**
 * Tells a person once that the job of a `Program` has a long history, as a loop without `Program.again` gets after about
 * 1,000 rounds. The job continues.
 *
 * The entry follows from the ticks alone. So it disappears when the job ends, or begins a new round.
 */
import { isUnfinished } from "../job/inbox/stuck.ts"
import { outermostPlaceIn, type Tick } from "../log/encode.ts"
import { longHistoryTicks } from "../log/inbox/signs.ts"
import type { ListedStall } from "../log/inbox/stallRecords.ts"
import { programKeeperPrefix } from "../log/programMailbox.ts"
import { roundIn } from "../log/rounds.ts"
import { shortHash } from "../run/unsettledWrites.ts"

/** Stands in the entry where others name a tool. */
export const longHistoryTool = "history"

const why = `its history has reached ${longHistoryTicks} ticks, and each wake-up replays them all`

const error =
  "The job continues, but gets slower. Return Program.again after each pass of its loop, behind Session.patched with a new name in each pass for the jobs that have begun"

/** One large fan-out is no loop, and has no point at which a round could end. */
const hasSeveralFanouts = (ticks: ReadonlyArray<Tick>): boolean => {
  const parts = ticks.flatMap((tick) => tick.parts)
  return parts.filter(({ opened, run }) => opened !== undefined && outermostPlaceIn(opened) === run).length > 1
}

export const findLongHistory = (
  session: string,
  keeper: string,
  ticks: ReadonlyArray<Tick>
): ListedStall | undefined => {
  if (!keeper.startsWith(programKeeperPrefix)) return undefined
  const tickAtLimit = ticks.find(({ seq }) => seq >= longHistoryTicks)
  if (tickAtLimit === undefined || !isUnfinished(ticks) || !hasSeveralFanouts(ticks)) return undefined
  const id = shortHash(session, longHistoryTool, roundIn(ticks))
  return { id, at: Math.floor(tickAtLimit.time), keeper, tool: longHistoryTool, why, error, canRetry: false }
}
