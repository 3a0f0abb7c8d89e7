/**
 * Nobody calls a scheduled job, so its schedule tells a person what has gone wrong. It has two kinds of inbox entries,
 * each under a session id that no job has:
 *
 * - `Backup/failures`: a job has failed. Later failures share this entry until somebody closes it.
 * - `Backup/2027-01-07T03:00:00Z/2027-01-08T03:00:00Z`: the times from the first to the second were missed. A retry of
 *   this entry starts them, and closing it drops them.
 *
 * These ids are stored, and never change.
 */
import type * as Inbox from "@toolscope/core/Inbox"
import { logWarning } from "@toolscope/core/internal/shared/mistakes"
import { closeStallEntries, reportStalledSession } from "@toolscope/core/internal/shared/chats"
import { inboxMailboxOf } from "@toolscope/core/internal/shared/inbox"
import type { LogError } from "@toolscope/core/Log"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { Runner } from "../../Runner.ts"
import { serviceNameOfProgram } from "../definition.ts"
import { Served } from "../served.ts"
import { idOf, parseId } from "./cron.ts"

/** Stands in these entries where others name a tool. */
const tool = "schedule"

/** Does nothing unless a schedule of this Program has started the job `id`. */
export const reportFailureIfScheduled = Effect.fnUntraced(function* (
  program: string,
  id: string,
  failure: string
): Effect.fn.Return<void, LogError, Runner> {
  const { cluster, log } = yield* Runner
  const name = parseId(id)?.schedule
  if (name === undefined || Context.get(cluster, Served).schedules.get(name)?.program !== program) return
  yield* reportStalledSession(log, `${name}/failures`, {
    keeper: serviceNameOfProgram(program),
    tool,
    why: `a job of the schedule "${name}" has failed`,
    error: `${id} has failed: ${failure}. Later failures share this entry, so list the failed jobs of "${program}" before you close it`,
    canRetry: false
  })
  yield* logWarning(`toolscope: the scheduled job ${id} has failed: ${failure}`)
})

/** The first and the last of several times, in milliseconds since 1970. */
export interface MissedTimes {
  readonly first: number
  readonly last: number
}

export const reportMissedTimes = Effect.fnUntraced(function* (
  program: string,
  name: string,
  { first, last }: MissedTimes
): Effect.fn.Return<void, LogError, Runner> {
  const why = `the schedule "${name}" has missed times, because no runner had it`
  const jobs = first === last ? idOf(name, first) : `${idOf(name, first)} to ${idOf(name, last)}`
  const error = `not started: ${jobs}. Retry this entry to start each time, or close it to drop them`
  const session = idOf(idOf(name, first), last)
  const stall = { keeper: serviceNameOfProgram(program), tool, why, error, canRetry: true }
  yield* reportStalledSession((yield* Runner).log, session, stall)
  yield* logWarning(`toolscope: ${why}: the inbox can still start ${jobs}`)
})

export const isRetryOfMissedTimes = (entry: Inbox.Entry): boolean =>
  entry.kind === "stalled" && entry.tool === tool && entry.owner === "runtime"

/** Starts the times that the session id of an entry names, and then closes that entry. The inbox repeats this after a failure. */
export const startMissedTimes = Effect.fnUntraced(function* (
  session: string
): Effect.fn.Return<void, LogError | Error, Runner> {
  const { cluster, log } = yield* Runner
  const { millis: last, schedule: firstId } = parseId(session)!
  const { millis: first, schedule: name } = parseId(firstId)!
  const { runnerScope, schedules } = Context.get(cluster, Served)
  const schedule = schedules.get(name)
  if (schedule === undefined) return yield* Effect.fail(new Error(`this runner lacks the schedule "${name}"`))
  const close = Effect.flatMap(log.mail(inboxMailboxOf(session)), (records) => closeStallEntries(log, session, records))
  // thousands of times outlast the time limit of the inbox's worker, so they get a fiber of their own
  yield* Fiber.join(yield* Effect.forkIn(Effect.andThen(schedule.startBetween(first, last), close), runnerScope!))
})
