/**
 * Says for what a job waits, as far as its log shows it.
 */
import type { Inbox, Log } from "@toolscope/core"
import { chatNameOfService } from "@toolscope/core/internal/shared/chats"
import {
  findRestTick,
  findWait,
  findWaitAfterFailure,
  hasFailedForNow,
  isStopMark,
  listRetries,
  readRecords,
  type WriteWait
} from "@toolscope/core/internal/shared/inbox"
import { isStoredTurn } from "@toolscope/core/internal/shared/repeats"
import { statusIn, type Tick } from "@toolscope/core/internal/shared/runners"
import { findAwaitedNow, listUnreadSignals } from "@toolscope/core/internal/shared/signals"
import { type Status, statusOfOpen } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"

export const waitStatuses = {
  answer: { tone: "mark", words: "Waits for an answer" },
  service: { tone: "mark", words: "Waits for a service" },
  time: { tone: "mark", words: "Waits for a time" },
  operator: { tone: "bad", words: "Waits for an operator" },
  nestedJob: { tone: "mark", words: "Waits for a nested job" },
  signal: { tone: "mark", words: "Waits for a signal" },
  queue: { tone: "mark", words: "Queued" },
  child: { tone: "mark", words: "Waits for a child" },
  run: { tone: "mark", words: "Waits for its next run" }
} as const satisfies Record<string, Status>

export const stoppedStatus: Status = { tone: "stop", words: "Stopped" }

export interface JobWait {
  readonly for: keyof typeof waitStatuses
  readonly why: string
  /** The jobs to link to: a nested job, children, or those that have its key. */
  readonly jobs?: ReadonlyArray<string>
  /** A time at which it continues, and the words before that time. */
  readonly due?: { readonly words: string; readonly at: number }
}

export interface JobState {
  /** Whether a runner continues the job by itself. */
  readonly isServed: boolean
  readonly canStop: boolean
  /** Absent while it works, and once it has ended. */
  readonly wait: JobWait | undefined
  /** The writes whose verdict continues it. */
  readonly awaitedWrites: ReadonlyArray<WriteWait>
  /** The failures that the job has got past, oldest first. The job's story omits them. */
  readonly earlierFailures: ReadonlyArray<{ readonly at: number; readonly why: string }>
  readonly unreadSignals: ReturnType<typeof listUnreadSignals>
  /** `by` is absent unless an operator has stopped it. */
  readonly stop: { readonly at: number; readonly by?: string } | undefined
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
  const due = wait.next !== undefined && { due: { words: "It tries again at", at: wait.next } }
  return { for: wait.for, why: wait.why, ...due }
}

/** A stop may have to wait for an undo, or for a call of a finalizer. An earlier wait has ended with the stop. */
const describeStop = (job: StoredJob): JobWait => {
  const stoppedAt = job.mail.find(isStopMark)?.at ?? Infinity
  const hasWaitedSince = (findWait(job.records, job.ticks)?.since ?? -Infinity) > stoppedAt
  const wait = hasWaitedSince ? describeWaitAfterFailure(job) : undefined
  const why = "It is being stopped, and has yet to undo its writes"
  return wait === undefined ? { for: "run", why } : { ...wait, why: `${why}. ${wait.why}` }
}

const isOpenQuestion = ({ closed, question }: Inbox.Entry): boolean => question !== undefined && closed === undefined

const maxLinks = 10

const findJobWait = (job: StoredJob): JobWait | undefined => {
  const { entries, mail, ticks } = job
  if (mail.some(isStopMark)) return describeStop(job)
  const asking = entries.filter(isOpenQuestion)
  const { rest, wakeAt } = findRestTick(ticks) ?? {}
  if (asking.length > 0) {
    const tools = [...new Set(asking.map(({ tool }) => tool || "an inline Effect"))].join(", ")
    const due = rest?.timeoutAt !== undefined && { due: { words: "Its timeout ends at", at: rest.timeoutAt } }
    return { for: "answer", why: `A person must decide about ${tools}`, ...due }
  }
  const afterFailure = describeWaitAfterFailure(job)
  if (afterFailure !== undefined) return afterFailure
  if (entries.some(({ closed, question }) => question !== undefined && closed?.at === undefined))
    return { for: "run", why: "It has yet to read a reply" }
  if (hasFailedForNow(ticks))
    return { for: "service", why: "A call has failed for now, and its next run tries that again" }
  const { children, signals, unreadable } = findAwaitedNow(job.id, ticks, mail, job.records)
  if (unreadable !== undefined) return { for: "operator", why: unreadable }
  const count = children.length <= maxLinks ? "" : ` ${children.length} children, such as`
  if (children.length > 0) return { for: "child", why: `It continues after${count}`, jobs: children.slice(0, maxLinks) }
  if (signals.length > 0) return { for: "signal", why: `It continues after the signal ${signals.join(" or ")}` }
  if (rest?.awaits !== undefined) return { for: "nestedJob", why: "It continues after", jobs: [rest.awaits] }
  return wakeAt === undefined ? undefined : { for: "time", why: "", due: { words: "It sleeps until", at: wakeAt } }
}

const listEarlierFailures = ({ records, ticks }: StoredJob): JobState["earlierFailures"] => {
  const waits = records.listInOrder("waits", "job")
  const presentWhy = findWait(records, ticks)?.why
  const failures = waits.flatMap(({ since, why }, i) =>
    why === presentWhy || why === waits[i - 1]?.why ? [] : { at: since, why }
  )
  const retries = listRetries(ticks as unknown as ReadonlyArray<Json>).map(({ at, error, tool = "a nested job" }) => ({
    at,
    why: `${tool} was tried again${error === undefined ? "" : `, after ${error}`}`
  }))
  return [...failures, ...retries].sort((a, b) => a.at - b.at)
}

/** Returns `undefined` for a chat or a turn of a conversation, which nobody stops or retries as a job. */
export const readJobState = Effect.fnUntraced(function* (
  log: Log.Log,
  id: string,
  stored: Omit<StoredJob, "id" | "records">
): Effect.fn.Return<JobState | undefined, Log.LogError> {
  const { mail, ticks } = stored
  const serviceName = ticks.findLast((tick) => tick.keeper !== undefined)?.keeper ?? ""
  if (ticks.some(isStoredTurn) || chatNameOfService(serviceName) !== undefined) return undefined
  const isServed = serviceName !== ""
  const job = { ...stored, id, records: yield* readRecords(log, id) }
  const isUnfinished = ["open", "died"].includes(statusIn(ticks))
  const stoppedAt =
    mail.find(isStopMark)?.at ?? (statusIn(ticks) === "interrupted" && isServed ? ticks.at(-1)!.time : undefined)
  const isStopped = statusIn(ticks) === "interrupted" || (isUnfinished && stoppedAt !== undefined)
  const stop = job.records.get("stopped", "job") ?? (stoppedAt === undefined ? undefined : { at: stoppedAt })
  return {
    isServed,
    canStop: isUnfinished && !isStopped,
    wait: isUnfinished ? findJobWait(job) : undefined,
    awaitedWrites: isStopped ? [] : (findWait(job.records, ticks)?.writes ?? []),
    earlierFailures: listEarlierFailures(job),
    unreadSignals: listUnreadSignals(ticks, mail),
    stop: isStopped ? stop : undefined
  }
})

/** A question expires without any change of the log. `entries` are those of this moment. */
export const afterExpiries = (job: JobState, entries: ReadonlyArray<Inbox.Entry>): JobState =>
  job.wait?.for === "answer" && !entries.some(isOpenQuestion)
    ? { ...job, wait: { for: "run", why: "Its question has expired" } }
    : job

/** A line moves without any change of the job's own log. */
export const inQueue = (
  job: JobState,
  program: { readonly queuedBehind: ReadonlyArray<string> | undefined } | undefined
): JobState =>
  program?.queuedBehind === undefined || !job.canStop ? job : { ...job, wait: describeQueue(program.queuedBehind) }

export const describeQueue = (jobs: ReadonlyArray<string>): JobWait => ({
  for: "queue",
  why: jobs.length === 0 ? "It is about to begin" : "It waits for its key or a place, behind",
  jobs
})

/** A wait after a failure says more than the count of its entries. Any other wait must not hide an open entry. */
export const statusOfJob = (job: JobState | undefined, entries: ReadonlyArray<Inbox.Entry>): Status | undefined => {
  const cause = job?.wait?.for
  if (cause === "service" || cause === "operator") return waitStatuses[cause]
  const open = statusOfOpen(entries)
  if (job?.stop !== undefined && cause === undefined)
    return open === undefined ? stoppedStatus : { ...open, words: `Stopped, with ${open.words}` }
  return open ?? (cause && waitStatuses[cause])
}
