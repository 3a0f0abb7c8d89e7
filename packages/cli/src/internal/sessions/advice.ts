/**
 * Tells a person how to close an inbox entry, in the same words for the command and the console.
 */
import type { InboxEntry } from "@toolscope/core/Format"
import {
  mayHaveLandedAfterUndo,
  isStrandedWrite,
  isEntryHeldBack,
  isStuckJob
} from "@toolscope/core/internal/shared/inbox"
import { keepsTrying } from "@toolscope/trace/internal/shared/story"

const mendOrder =
  "look up the earlier writes of its scope. If any is missing, make it again (book again), or take everything back (refund) and release each identity"

export const isUnreadableSignal = ({ kind, review, tool }: InboxEntry): boolean =>
  kind === "stalled" && review === undefined && tool === "signal"

/** Whether the entry is a notice about a schedule or a long history, which says by itself what to do. */
export const isNotice = ({ kind, review, tool }: InboxEntry): boolean =>
  kind === "stalled" && review === undefined && (tool === "schedule" || tool === "history")

export const adviceOf = (entry: InboxEntry): string => {
  const { kind, review } = entry
  if (keepsTrying(entry)) return "It continues by itself once its service is back. Or end it for good"
  if (isStuckJob(entry)) return "Remove the cause that its error names, and run the job again. Or end it for good"
  if (review === "unfinished") return "If your application will run the job again, wait. Otherwise end it for good"
  if (review === "doubled") return "Look both up at their service. Remove this one there only if the earlier one stands"
  if (isUnreadableSignal(entry)) return "Its schema rejects a signal. Do what its error says"
  if (kind === "stalled" && entry.tool === "schedule") return "A schedule needs you. Do what its error says"
  if (kind === "stalled" && entry.tool === "history") return "A job's history has grown long. Do what its error says"
  if (kind === "stalled") return "Find the cause in the log of the server, and remove it"
  if (isEntryHeldBack(entry)) return "Do not remove it now. This entry closes or returns once the final call is settled"
  if (isStrandedWrite(entry))
    return "A later request may still use it, so close this entry first. Only if that succeeds, remove the change at its service, by its request id. Or decide that it stays"
  if (kind === "undo") return "Look the change up at its service. Remove it there, or decide that it stays"
  const lookUp = "Look the change up at its service, and say what you found"
  return mayHaveLandedAfterUndo(entry) ? `${lookUp}. If it has happened, then ${mendOrder}` : lookUp
}

/** The step that follows a person's closing, if there is one. */
export const findLastStep = (entry: InboxEntry): string | undefined => {
  const { closed, requestId } = entry
  if (closed === undefined || closed.through !== undefined) return undefined
  if (isStrandedWrite(entry) && closed.as === "notHappened")
    return `Now remove the change with request id ${requestId} at its service, unless it is gone`
  return mayHaveLandedAfterUndo(entry) && closed.as === "happened" ? `Now ${mendOrder}` : undefined
}

/** A worker begins a due try within so many milliseconds. */
const usualDelayMillis = 5_000

export const isOverdue = (dueAt: number, now: number): boolean => now >= dueAt + usualDelayMillis

/** The log does not list its workers. Only a try shows that one exists, and only until the next try is overdue. */
export const hasWorker = (entry: InboxEntry, now: number): boolean =>
  ((entry.tries?.length ?? 0) > 0 || keepsTrying(entry)) && !isOverdue(entry.nextTry ?? 0, now)
