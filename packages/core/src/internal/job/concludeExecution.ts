/**
 * Turns the exit of a job's code into the result of `Session.run`, and stores the job's status.
 *
 * As a rule, the code has succeeded or failed, and the caller gets that exit once the log has stored it. But say the
 * job waits for an approval, or its log fails. Then the job has an **early end**: its code was interrupted, and
 * `Session.run` fails with `Suspended`, `LogError` or `Diverged`.
 *
 * A job *fails only for now* if an outage has caused its failure. It then stores no status, and its next run tries
 * again. A job may run inside another one, its *parent*. The status `interrupted` says that a job was stopped for good.
 */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { Stopped, Suspended } from "../../SessionError.ts"
import { warnOnce } from "../data/mistakes.ts"
import { currentJobOf } from "../engine/calls/runIdentity.ts"
import { callerOf } from "../engine/state/liveRun.ts"
import type { Status } from "../log/encode.ts"
import { findRunningJob } from "../log/mailbox.ts"
import { findRestTick } from "../log/waiting.ts"
import { releaseSession } from "../log/store.ts"
import { withCurrentWarnings } from "./read/currentQuestions.ts"
import { statusIn } from "./read/readLog.ts"
import { hasEndedForGood } from "./nestedJobs.ts"
import { finishJob } from "./finishJob.ts"
import { type JobEnd, type JobError, Job } from "./job.ts"
import type { FailureForNow } from "./retry/outage.ts"
import { JobWaits } from "./waitReasons.ts"
import { executeAgainIfNeeded, hasHeldCalls, mustRetryAtOnce } from "./executeAgain.ts"
import type { ExitedExecution, JobRequest } from "./execution.ts"

/**
 * Returns the rest of `Session.run`: another execution, the code's own exit, or the error that has ended the job.
 * `services` are those of the job's code, and `executeJob` begins another execution.
 */
export const concludeExecution = <A, E, R>(
  execution: ExitedExecution<A, E, R>,
  exit: Exit.Exit<A, E>,
  services: Context.Context<R>,
  failureForNow: FailureForNow | undefined,
  executeJob: (request: JobRequest<A, E, R>) => Effect.Effect<A, E | JobError, R>
): Effect.Effect<A, E | JobError, R> => {
  recordExit(execution, exit, failureForNow)
  const nextExecution = executeAgainIfNeeded(execution, executeJob)
  if (nextExecution !== undefined) return nextExecution
  if (execution.earlyEnd !== undefined) return failWithEarlyEnd(execution)
  return deliverExit<A, E, R>(execution, toResult(execution, exit), services)
}

/**
 * Returns the code's exit, with two exceptions. If somebody else has stopped the job, the caller gets `Stopped`,
 * which it can handle, and no interruption. And if a `Program` has failed only for now, its runner gets `JobWaits`,
 * and runs it again later.
 */
const toResult = <A, E, R>(
  execution: ExitedExecution<A, E, R>,
  exit: Exit.Exit<A, E>
): Exit.Exit<A, E | Stopped | Suspended> => {
  const { id, isParentStopping, isStopRequested } = execution.request
  const isStopped = execution.job.store.status === "interrupted" || execution.job.lifecycle.isInterrupted
  const isUnexpected = execution.isStoppedFromOutside && !isStopRequested && !isParentStopping
  if (isStopped && isUnexpected) return Exit.fail(new Stopped({ session: id }))
  const { failureForNow, runner } = execution.job
  if (Exit.isSuccess(exit) || failureForNow === undefined || runner === undefined) return exit
  const { needsPerson } = failureForNow
  const outage = {
    why: runner.describeFailure(exit.cause),
    needsPerson,
    retryAt: execution.job.heldWrites.latestRetryAt
  }
  return Exit.fail(new JobWaits({ session: id, questions: [] }, { _tag: "Outage", ...outage }))
}

/**
 * Whether a job that replays only to be stopped has exited before we could interrupt it, and must still count as
 * stopped. That happens in two ways:
 *
 * - The stop first lets the code reach the nested job for which it waits. That job, or a stopped run beside it, ends
 *   the code.
 * - A job that had died dies again. It would otherwise stay unfinished for ever.
 */
const hasEndedBeforeItsStop = <A, E, R>(execution: ExitedExecution<A, E, R>, exit: Exit.Exit<A, E>): boolean => {
  const { lifecycle, snapshot } = execution.job
  if (!lifecycle.isReplayingToStop) return false
  const wasAwaitingNestedJob = findRestTick(snapshot.ticks)?.rest?.awaits !== undefined
  const hasNestedStop = Exit.isFailure(exit) && Cause.squash(exit.cause) instanceof Stopped
  const hasDiedAgain = statusOf(exit) === "died" && statusIn(snapshot.ticks) === "died"
  return hasNestedStop || ((wasAwaitingNestedJob || hasDiedAgain) && execution.isStoppedFromOutside)
}

/** Stores the job's status, tells the parent of a failure, and ends the session's span. */
const recordExit = <A, E, R>(
  execution: ExitedExecution<A, E, R>,
  exit: Exit.Exit<A, E>,
  failureForNow: FailureForNow | undefined
): void => {
  const { job, span } = execution
  const status = job.lifecycle.isInterrupted || hasEndedBeforeItsStop(execution, exit) ? "interrupted" : statusOf(exit)
  const hasFailed = status === "failed" || status === "died"
  finishJob(job, status, Exit.isFailure(exit) ? exit.cause : undefined, hasFailed ? failureForNow : undefined)
  // a temporary failure that this execution has only replayed is tried again at once, so the parent need not hear of it
  if (hasFailed && execution.earlyEnd === undefined && !mustRetryAtOnce(execution)) reportFailureToParent(execution)
  // read `earlyEnd` only now, because storing the status may have failed
  const { earlyEnd } = execution
  if (earlyEnd?._tag !== "Suspended") return span?.end("closed", earlyEnd === undefined ? exit : Exit.fail(earlyEnd))
  // a job that only waits for people or sleeps needs no operator, so close its entry in the inbox, if it has one
  if (!hasHeldCalls(job)) job.stuck?.markUnstuck()
  span?.end("suspended", Exit.void)
}

/**
 * Lets the parent fail only for now if this job has. Not if a handler runs this job: it turns the failure into that
 * of its own call.
 */
const reportFailureToParent = <A, E, R>(execution: ExitedExecution<A, E, R>): void => {
  const { callingFiber, job } = execution
  const parent = callerOf(callingFiber) === undefined ? currentJobOf(callingFiber)?.engine.job : undefined
  if (parent instanceof Job) parent.outage.onNestedJobFailed(job.home.id, job.failureForNow, parent.store.length)
}

/** Returns the code's own exit, once its ticks are flushed and the pending updates of the inbox have ended. */
const deliverExit = <A, E, R>(
  execution: ExitedExecution<A, E, R>,
  exit: Exit.Exit<A, E | JobError>,
  services: Context.Context<R>
): Effect.Effect<A, E | JobError> => {
  const { callingFiber, job } = execution
  const { entry: ownRegistration, id, log } = execution.request
  // this reads no log, so it misses a message that another process has sent in the last seconds
  if (Exit.isSuccess(exit) && job.mailbox.hasIgnoredMessage(job.stopRequests.lastRead))
    warnOnce(unreadMessage, { services })
  const hasOnlyReplayedFailure = job.isResumable && job.store.status === "failed" && !job.store.hasAppended
  if (hasOnlyReplayedFailure) warnOfReplayedFailure(id, callingFiber.context)
  const flush = job.store.flushIfAppended()
  // A conversation stores each turn as a session that never runs again. Its result has not waited for the log yet,
  // so no interruption may skip its flush.
  const flushResult = job.isReplayable ? flush : Effect.uninterruptible(flush)
  // A job that has failed only for now stays open, so release its session for the next run. Skip that if another
  // `Session.run` of this process has meanwhile registered under the same id, because the session is then its own.
  const releaseAfterOutage = Effect.suspend(() =>
    job.failureForNow !== undefined && findRunningJob(log, id) === ownRegistration
      ? releaseSession(log, id)
      : Effect.void
  )
  return Effect.andThen(flushResult, Effect.andThen(releaseAfterOutage, job.pendingUpdates.awaitBefore(exit)))
}

/**
 * Fails with the early end, once the log has the open questions.
 *
 * Another process may have taken the job over, and undone a write whose request from this process arrived only
 * afterwards. This process then repeats that undo (`overtaken.ts`), and we wait for that too.
 */
const failWithEarlyEnd = <A, E, R>(execution: ExitedExecution<A, E, R>): Effect.Effect<never, JobEnd> => {
  const { job, request } = execution
  // the job does not wait for a detached fiber, so that fiber's questions may not be stored yet
  const storeQuestions =
    execution.earlyEnd!._tag === "Suspended"
      ? job.pendingUpdates.awaitBefore(Effect.ignore(job.store.flushIfAppended()))
      : Effect.void
  // an approval may warn of an earlier write in doubt, which somebody may have settled since the question was stored
  const failWith = (end: JobEnd): Effect.Effect<never, JobEnd> =>
    end._tag === "Suspended" ? Effect.flip(withCurrentWarnings(request.log, end)) : Effect.fail(end)
  // read `earlyEnd` again afterwards, because a failure of that flush replaces the suspension
  return Effect.andThen(storeQuestions, () =>
    Effect.andThen(job.overtaken.awaitRepeatedUndos, failWith(execution.earlyEnd!))
  )
}

/**
 * `open` means that the job is unfinished: its code has failed with an early end, such as the `Suspended` of a nested
 * job.
 */
export const statusOf = (exit: Exit.Exit<unknown, unknown>): Status => {
  if (Exit.isSuccess(exit)) return "succeeded"
  if (!hasEndedForGood(exit)) return "open"
  return Exit.hasDies(exit) ? "died" : Exit.hasFails(exit) ? "failed" : "interrupted"
}

const unreadMessage =
  "a job has ended without reading a message that was sent to it: give its agent steerable: true, or call session.receive"

/** A warning says this, because the message of the replayed error is a stored format, and must not change. */
const warnOfReplayedFailure = (id: string, services: Context.Context<never>): void =>
  warnOnce(
    `job ${id} failed in an earlier run, and this run has only replayed its log. To try its failed call again, use Session.retry`,
    { services }
  )
