/**
 * Wakes a `Program` once more after it has got past a question, a wait or the end of a round.
 *
 * A runner that was frozen or cut off may continue a job under a request that the next owner has already answered. That
 * run removes the cause of the job's wake-up. If it is then stopped, no request is left, and the job would rest for ever.
 * A job that still runs gets the follow-up too, and only replays its log afterwards.
 */
import { findStuck, isUnfinished } from "../job/inbox/stuck.ts"
import { findLastWait, findWait, listWakeCauses } from "../job/inbox/waits.ts"
import { questionsOf } from "../job/read/storedQuestions.ts"
import type { Tick } from "../log/encode.ts"
import type { InboxRecords } from "../log/inbox/records.ts"
import { concernsQuestion } from "../log/inbox/signs.ts"
import { programServicePrefix } from "../log/programMailbox.ts"
import { findRestTick } from "../log/waiting.ts"

/** Most jobs have ended or wait again by then, and need no follow-up. */
const followUpAfterMillis = 20_000

export interface JobFacts {
  readonly serviceName: string
  readonly ticks: ReadonlyArray<Tick>
  readonly records: InboxRecords
}

/** Follows only from ticks and records that renew the index. With any other, the index would say that it is due too early. */
export const findFollowUpTime = ({ serviceName, records, ticks }: JobFacts): number | undefined => {
  if (!serviceName.startsWith(programServicePrefix)) return undefined
  const lastWait = findLastWait(records)
  const wakeTimes = lastWait === undefined ? [] : listWakeCauses(records, lastWait).map(([at]) => at)
  const roundBeganAt = ticks[0]?.round === undefined ? undefined : ticks[0].time
  const times = [roundBeganAt, ticks.findLast(concernsQuestion)?.time, lastWait?.since, ...wakeTimes].filter(
    (at) => at !== undefined
  )
  return times.length === 0 ? undefined : Math.max(...times) + followUpAfterMillis
}

/** Whether the job has not ended, and nothing in its log says what it waits for. */
export const needsFollowUp = ({ records, ticks }: JobFacts): boolean =>
  isUnfinished(ticks) &&
  (findWait(records, ticks) ?? findStuck(records, ticks) ?? findRestTick(ticks)) === undefined &&
  !questionsOf(ticks).some(({ question }) => question.state === "open")
