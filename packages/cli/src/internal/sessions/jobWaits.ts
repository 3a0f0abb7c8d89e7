/**
 * Says for what a job waits, as far as its log shows it.
 */
import type { Inbox, Log } from "@toolscope/core"
import { serviceOfKeeper } from "@toolscope/core/internal/shared/chats"
import {
  findRestTick,
  findWaitAfterFailure,
  hasFailedForNow,
  isStopMark,
  readRecords
} from "@toolscope/core/internal/shared/inbox"
import { isStoredTurn } from "@toolscope/core/internal/shared/repeats"
import { statusIn, type Tick } from "@toolscope/core/internal/shared/runners"
import { findAwaitedNow } from "@toolscope/core/internal/shared/signals"
import { dateOf, type Status, statusOfOpen } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"

export const waitStatuses = {
  answer: { tone: "mark", words: "Waits for an answer" },
  service: { tone: "mark", words: "Waits for a service" },
  time: { tone: "mark", words: "Waits for a time" },
  operator: { tone: "bad", words: "Waits for an operator" },
  nestedJob: { tone: "mark", words: "Waits for a nested job" },
  signal: { tone: "mark", words: "Waits for a signal" },
  child: { tone: "mark", words: "Waits for a child" },
  run: { tone: "mark", words: "Waits for its next run" }
} as const satisfies Record<string, Status>

export interface JobWait {
  readonly for: keyof typeof waitStatuses
  readonly why: string
  /** The job to link to: a nested job or a child. */
  readonly nestedJob?: string
}

export interface JobState {
  /** Whether a runner continues the job by itself. */
  readonly isServed: boolean
  readonly canStop: boolean
  /** Absent while it works, and once it has ended. */
  readonly wait: JobWait | undefined
}

interface StoredJob {
  readonly id: string
  readonly ticks: ReadonlyArray<Tick>
  readonly mail: ReadonlyArray<Log.Mail>
  readonly records: Effect.Success<ReturnType<typeof readRecords>>
  readonly entries: ReadonlyArray<Inbox.Entry>
}

const describeWaitAfterFailure = ({ records, ticks }: StoredJob): JobWait | undefined => {
  const wait = findWaitAfterFailure(records, ticks)
  if (wait === undefined) return undefined
  if (wait.for === "run") return { for: "run", why: "It has the decision that it waited for" }
  const next = wait.next === undefined ? "" : `. It tries again at ${dateOf(wait.next)}`
  return { for: wait.for, why: wait.why + next }
}

const isOpenQuestion = ({ closed, question }: Inbox.Entry): boolean => question !== undefined && closed === undefined

const findJobWait = (job: StoredJob): JobWait | undefined => {
  const { entries, mail, ticks } = job
  if (mail.some(isStopMark)) return { for: "run", why: "It was stopped, and has yet to undo its writes" }
  const asking = entries.filter(isOpenQuestion)
  const { rest, wakeAt } = findRestTick(ticks) ?? {}
  if (asking.length > 0) {
    const tools = [...new Set(asking.map(({ tool }) => tool || "an inline Effect"))].join(", ")
    const limit = rest?.timeoutAt === undefined ? "" : `. Its timeout ends at ${dateOf(rest.timeoutAt)}`
    return { for: "answer", why: `A person must decide about ${tools}${limit}` }
  }
  const afterFailure = describeWaitAfterFailure(job)
  if (afterFailure !== undefined) return afterFailure
  if (entries.some(({ closed, question }) => question !== undefined && closed?.at === undefined))
    return { for: "run", why: "It has yet to read a reply" }
  if (hasFailedForNow(ticks))
    return { for: "service", why: "A call has failed for now, and its next run tries that again" }
  const { children, signals, unreadable } = findAwaitedNow(job.id, ticks, mail, job.records)
  if (unreadable !== undefined) return { for: "operator", why: unreadable }
  const [firstChild] = children
  const count = children.length === 1 ? "" : ` ${children.length} children, such as`
  if (firstChild !== undefined) return { for: "child", why: `It continues after${count}`, nestedJob: firstChild }
  if (signals.length > 0) return { for: "signal", why: `It continues after the signal ${signals.join(" or ")}` }
  if (rest?.awaits !== undefined) return { for: "nestedJob", why: "It continues after", nestedJob: rest.awaits }
  return wakeAt === undefined ? undefined : { for: "time", why: `It sleeps until ${dateOf(wakeAt)}` }
}

/** Returns `undefined` for a chat or a turn of a conversation, which nobody stops or retries as a job. */
export const readJobState = Effect.fnUntraced(function* (
  log: Log.Log,
  id: string,
  stored: Omit<StoredJob, "id" | "records">
): Effect.fn.Return<JobState | undefined, Log.LogError> {
  const { mail, ticks } = stored
  const keeper = ticks.findLast((tick) => tick.keeper !== undefined)?.keeper ?? ""
  if (ticks.some(isStoredTurn) || serviceOfKeeper(keeper) !== undefined) return undefined
  const isServed = keeper !== ""
  if (!["open", "died"].includes(statusIn(ticks))) return { isServed, canStop: false, wait: undefined }
  const wait = findJobWait({ ...stored, id, records: yield* readRecords(log, id) })
  return { isServed, canStop: !mail.some(isStopMark), wait }
})

/** A question expires without any change of the log. `entries` are those of this moment. */
export const afterExpiries = (job: JobState, entries: ReadonlyArray<Inbox.Entry>): JobState =>
  job.wait?.for === "answer" && !entries.some(isOpenQuestion)
    ? { ...job, wait: { for: "run", why: "Its question has expired" } }
    : job

/** A wait after a failure says more than the count of its entries. Any other wait must not hide an open entry. */
export const statusOfJob = (job: JobState | undefined, entries: ReadonlyArray<Inbox.Entry>): Status | undefined => {
  const cause = job?.wait?.for
  if (cause === "service" || cause === "operator") return waitStatuses[cause]
  return statusOfOpen(entries) ?? (cause && waitStatuses[cause])
}
