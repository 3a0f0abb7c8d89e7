/**
 * Stores how a job has ended, once its code has exited.
 *
 * As a rule that is a status, such as `succeeded`, and later executions only replay the job. But say a checkout fails
 * right after its payment service has answered 503. That job has **failed only for now**: it stores no status, so its
 * next execution tries the payment again. `retry/outage.ts` decides which failures are temporary.
 *
 * To *halt* a job means that this process stores nothing more for it. A *nested job* is a `Session.run` inside the code
 * of another job. Unlike a child job, it runs in place, and throws `Suspended` into that code when it waits.
 *
 * While a job runs, its `jobOrder` holds results back, so that a replay gets them in their stored order. Once the end
 * of the job is stored, `jobOrder.end` delivers them all, to fibers that outlive the job. Without a stored end, it does not.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { Suspended } from "../../SessionError.ts"
import type { Status } from "../log/encode.ts"
import type { Instant } from "../run/event.ts"
import type { Job } from "./job.ts"
import { statusIn } from "./read/readLog.ts"
import type { FailureForNow } from "./retry/outage.ts"
import { writeSessionEvent } from "./shared.ts"

/**
 * Stores the status of the job, unless it has already ended in another way, as by a suspension. The status `open` says
 * that the code has exited without finishing the job, as with the `Suspended` of a nested job.
 */
export const finishJob = (
  job: Job,
  status: Status,
  cause: Cause.Cause<unknown> | undefined,
  failureForNow: FailureForNow | undefined
): void => {
  const { lifecycle, store } = job
  stopBackgroundWork(job)
  if (lifecycle.hasEnded) return
  if (job.isRoundOver && status === "succeeded") return haltAfterRound(job)

  const now = job.engine.instant()
  // an execution that has only replayed adds nothing to the journal
  if (store.hasAppended) writeEndToJournal(job, now)
  const error = cause && Cause.squash(cause)
  const awaitsNestedJob = status === "open" && error instanceof Suspended
  // A nested job's `Suspended` has interrupted any timeout around it, and the ticks that say so are still deferred. If
  // this job now waits for the nested one, those timeouts must keep running. So `storeRestForNestedJob` drops the
  // deferred ticks, and stores when to wake this job. No further tick may follow dropped ones.
  if (awaitsNestedJob) job.time.storeRestForNestedJob(error.session)
  if (store.deferredTicks.hasDropped) return lifecycle.advanceTo("halted")
  store.deferredTicks.store()

  if (failureForNow !== undefined) return storeFailureForNow(job, failureForNow, now)
  // store no status if the code exits before the replay has delivered all stored results: runs may still be unfinished
  if (!job.replay.jobOrder.hasCaughtUp) return
  if (status !== "open") return storeFinalStatus(job, status, now)
  // While a job has unfinished writes, `scopes` keeps a row with a heartbeat for it. This job is about to leave the
  // process, and the inbox would take the silent row for a crash. An empty tick removes that row.
  const mustRemoveHeartbeatRow = awaitsNestedJob && job.scopes.onNestedJobSuspended()
  if (mustRemoveHeartbeatRow) store.append([], now)
}

/** The ordinary end: the job has succeeded, failed, died or been stopped. */
const storeFinalStatus = (job: Job, status: Status, now: Instant): void => {
  job.store.storeStatus(status, now)
  // a job that has died still needs an operator, so it keeps its entry in the inbox
  if (job.store.status !== "died") job.stuck?.markUnstuck()
  job.stopRequests.dropRemaining()
  job.replay.jobOrder.end()
}

/** The job stays unfinished. Its next execution looks for this failure in the last tick, so halt before another is stored. */
const storeFailureForNow = (job: Job, failure: FailureForNow, now: Instant): void => {
  const { from: retryPoint } = failure
  job.store.storeFailureForNow(retryPoint, now)
  job.lifecycle.advanceTo("halted")
  job.failureForNow = failure
  job.replay.jobOrder.end()
}

/** The event is that of any session. Its word for fan-outs is `cohorts`, and its `budget` is empty because a job has none. */
const writeEndToJournal = ({ fanoutCount, places, session }: Job, now: Instant): void =>
  writeSessionEvent(session, now.time, places.runCount, { type: "session.closed", cohorts: fanoutCount, budget: {} })

/** Ends the polls, timers and heartbeats that have accompanied the code. */
const stopBackgroundWork = (job: Job): void => {
  job.runs.stopPolling()
  // the poll that asks whether a held call may be tried again
  job.heldWrites.holds.stopWatching()
  job.time.finish()
  job.stopRequests.stopPolling()
  job.cancelDelayedStop()
  job.replay.stalls.stopWatching()
  job.scopes.onJobLeftProcess()
}

/** After `Program.again`, the job gets no status, because it starts again in a new round, with an empty log. */
const haltAfterRound = (job: Job): void => {
  job.store.deferredTicks.store()
  // Store a tick for two reasons. The next round copies fields of the first one, so the log must not be empty. And
  // only a process that has stored a tick is sure to own the session.
  if (!job.store.hasAppended) job.store.append([], job.engine.instant())
  job.stopRequests.dropRemaining()
  job.halt("its round has ended")
}

/**
 * Call this when the code has failed, before `finishJob`. Returns an Effect that searches the log for a temporary
 * failure that has caused this one, or `undefined` if there can be none.
 */
export const searchForTemporaryFailure = (
  job: Job,
  cause: Cause.Cause<unknown>
): Effect.Effect<FailureForNow | undefined> | undefined => {
  const { lifecycle, outage, replay, runs, snapshot, store } = job
  const endsAnyway = lifecycle.hasEnded || lifecycle.hasStopBegun || lifecycle.isRehearsal
  const areAllRunsOver = replay.jobOrder.hasCaughtUp && [...runs.open].every(({ run }) => run.isClosed)
  const wasFinishedBefore = !store.hasAppended && statusIn(snapshot.ticks) !== "open"
  const mayBeTemporary = outage.mayHaveFailedForNow || outage.isCausedByTimeout(cause)
  if (endsAnyway || !areAllRunsOver || wasFinishedBefore || !mayBeTemporary) return undefined
  const { home: logAndId } = job
  const search = Effect.andThen(store.flushIfAppended(), outage.judgeFailure(logAndId, cause, snapshot.length))
  return Effect.orElseSucceed(job.guardLogRequest(search, job.engine.clock), () => undefined)
}
