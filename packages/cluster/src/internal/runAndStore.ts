/**
 * Runs a job on its runner, and stores how that went before the caller hears of it.
 *
 * Say a checkout succeeds, or fails with an error of its own. Its *reply*, the caller's result as text, is then stored
 * as the job's result. If it waits for an approval, meets an outage or dies, a *wait* is stored instead. That tells the
 * inbox's worker for whom the job waits, and when to run it again.
 *
 * `firstRequest` is the request that has begun the job, whose input counts for all its runs.
 */
import {
  isStopMark,
  type JobRunner,
  readRecords,
  recordWait,
  type WaitReason
} from "@toolscope/core/internal/shared/inbox"
import { findHandBack } from "@toolscope/core/internal/shared/runners"
import type { LogError } from "@toolscope/core/Log"
import * as Session from "@toolscope/core/Session"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Errors from "../ProgramError.ts"
import { Runner } from "../Runner.ts"
import { reportDefect } from "./defects.ts"
import { serviceNameOfProgram } from "./definition.ts"
import { reportFailureIfScheduled } from "./schedule/entries.ts"
import {
  findResult,
  hasUnreadMessage,
  readJob,
  type StoredJob,
  type StoredRequest,
  storeResult,
  toRunRequest
} from "./storedJob.ts"
import { beginNextRound, EndedRound } from "./rounds.ts"
import type { DeliveryTry, Implementation } from "./delivery.ts"
import { describeCause, encodeFailure, type Failure, findErrorTag, findWaitReason, withWait } from "./failures.ts"
import { tryJob } from "./tryJob.ts"

/** The pauses before the first tries of a held call, during which its job stays in memory. */
const quickPausesMillis = [250, 500, 1_000, 2_000]

/**
 * A job whose code has died of a failed call, such as a 403, would replay that failure for ever. So if a person has
 * asked the inbox to retry the job (*handed it back*), and it has died again, `Session.retry` makes it try that call
 * again, unless that could repeat a change. Returns whether it will.
 */
const retryIfHandedBack = Effect.fnUntraced(function* (id: string): Effect.fn.Return<boolean, LogError, Runner> {
  const { log } = yield* Runner
  if (findHandBack(yield* readRecords(log, id)) === undefined) return false
  return yield* Effect.catchTag(Effect.as(Session.retry(log, id), true), "NotRetried", () => Effect.succeed(false))
})

/** Tells the core how this runner tries the job and its calls again. */
const makeJobRunner = <I, A, E>(
  program: Implementation<I, A, E>,
  id: string,
  job: StoredJob,
  firstRequest: StoredRequest
): JobRunner => {
  const describeFailure = (cause: Cause.Cause<unknown>) => describeCause(id, cause as Cause.Cause<Failure<E>>)
  const { keepsStoredWords, repeatsUndos, tryForMillis } = program
  // The services of a job may be those of one user, and only its input says whose. So under `Contract.once`, it reuses
  // only the results of jobs with the same input.
  const receiptsOf = program.makeOwnServices && firstRequest.request
  // A session that no process has released *is taken*, so its last run has crashed. The log of a sweep does not tell that,
  // and its crashes are nobody's fault.
  const hasDefaultLimit = program.settings.maxCrashes === undefined && job.isTaken !== undefined
  const defaultCrashCounting = hasDefaultLimit ? { wasCutOff: job.isTaken } : undefined
  return {
    defaultCrashCounting,
    keepsStoredWords,
    repeatsUndos,
    tryForMillis,
    quickPausesMillis,
    receiptsOf,
    describeFailure
  }
}

/** Runs one round of the job, and stores its result or its wait. `mayRetryCall` is false after `retryIfHandedBack`. */
const runAndStore = Effect.fnUntraced(function* <I, A, E>(
  program: Implementation<I, A, E>,
  delivery: DeliveryTry,
  job: StoredJob,
  firstRequest: StoredRequest,
  mayRetryCall = true
): Effect.fn.Return<string | EndedRound, LogError | Errors.Deleted | Errors.ProgramError, Runner> {
  const { id } = delivery
  const { log } = yield* Runner
  const exit = yield* tryJob(program, delivery, job, firstRequest, makeJobRunner(program, id, job, firstRequest))
  if (Exit.isSuccess(exit)) {
    if (!(exit.value instanceof EndedRound)) yield* storeResult(log, job, delivery.run, exit.value)
    return exit.value
  }

  const reason = findWaitReason(id, exit.cause)
  if (reason?._tag === "Defect" && mayRetryCall && (yield* retryIfHandedBack(id)))
    return yield* runAndStore(program, delivery, yield* readJob(log, id), firstRequest, false)
  const defect =
    reason?._tag === "Defect" ? yield* reportDefect(id, reason.why, exit.cause, program.layerServices) : undefined
  const tag = findErrorTag(exit.cause)
  // the job has succeeded, but the present schema cannot read its result, and the present code cannot replay it
  const unreadableResult = hasUnreadMessage(job) ? undefined : findResult(job)
  if (tag === "Diverged" && unreadableResult !== undefined) return unreadableResult

  const waitingJob = { serviceName: serviceNameOfProgram(program.name), log, session: id, tryFor: program.tryForMillis }
  const stoppedAt = job.mail.find(isStopMark)?.at
  const storedReason: WaitReason | undefined = defect === undefined ? reason : { _tag: "Defect", why: defect.why }
  const wait = storedReason && (yield* recordWait({ ...waitingJob, stoppedAt }, storedReason))
  // remember the request, so that an answer can wake the job without a read
  const sizeInCache = 200 + firstRequest.request.length
  if (tag === "Suspended") program.suspended.put(id, toRunRequest(firstRequest), sizeInCache)
  const causeWithWait = Cause.map(exit.cause, (error) => withWait<E>(id, error, wait))
  const reply = yield* encodeFailure(program, id, causeWithWait, defect?.message)
  const hasFailedWithOwnError = tag === "Own"
  if (!hasFailedWithOwnError) return reply
  // report before storing, because a job with a result never comes here again
  yield* reportFailureIfScheduled(program.name, id, describeCause(id, exit.cause))
  yield* storeResult(log, job, delivery.run, reply)
  return reply
})

/**
 * Runs one round after the other, until the job ends or waits, and returns its reply. Between rounds, the job keeps its
 * request, and its turn under `key` and `concurrency`.
 */
export const runAllRounds = Effect.fnUntraced(function* <I, A, E>(
  program: Implementation<I, A, E>,
  delivery: DeliveryTry,
  job: StoredJob,
  firstRequest: StoredRequest
): Effect.fn.Return<string, LogError | Errors.Deleted | Errors.ProgramError, Runner> {
  const { log } = yield* Runner
  let result = yield* runAndStore(program, delivery, job, firstRequest)
  while (result instanceof EndedRound) {
    yield* beginNextRound(delivery.run, result)
    result = yield* runAndStore(program, delivery, yield* readJob(log, delivery.id), firstRequest)
  }
  return result
})
