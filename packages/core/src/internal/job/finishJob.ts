/**
 * Stores how a job has ended, once its code has exited.
 *
 * As a rule that is a status, such as `succeeded`, and later executions only replay the job. But say a checkout fails
 * right after its payment service has answered 503. That job has **failed only for now**: it stores no status, so its
 * next execution tries the payment again. `retry/outage.ts` decides which failures are temporary.
 *
 * To *halt* a job means that this process stores nothing more for it. A *nested job* is a `Session.run` inside the code
 * of another job. Unlike a child job, it runs in place, and throws `Suspended` into that code when it waits.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { Suspended } from "../../SessionError.ts"
import type { Status } from "../log/encode.ts"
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
  // an execution that has only replayed adds nothing to the journal, whose word for fan-outs is `cohorts`
  if (store.hasAppended)
    writeSessionEvent(job.session, now.time, job.places.runCount, {
      type: "session.closed",
      cohorts: job.fanoutCount,
      budget: {}
    })
  const error = cause && Cause.squash(cause)
  const awaitsNestedJob = status === "open" && error instanceof Suspended
  if (awaitsNestedJob) job.time.storeRestForNestedJob(error.session)
  // A nested job's `Suspended` interrupts a timeout around it. If the log stored the end of that timeout's sleep, the
  // timeout would begin again in each run. So `heldSleepEnds` keeps such ticks back until now. If this job waits for the
  // nested one, the line above has dropped them, and no tick may follow a dropped one. Otherwise `release` stores them.
  if (store.heldSleepEnds.hasDropped) return lifecycle.advanceTo("halted")
  store.heldSleepEnds.release()

  const resultOrder = job.replay.jobOrder
  if (failureForNow !== undefined) {
    // Store no status, so that the job stays unfinished. Its next run looks for this failure in the last tick, so halt
    // before anything else is stored.
    store.storeFailureForNow(failureForNow.from, now)
    lifecycle.advanceTo("halted")
    job.failureForNow = failureForNow
    return resultOrder.end()
  }
  // store no status if the code exits before the replay has delivered all stored results: runs may still be unfinished
  if (!resultOrder.hasCaughtUp) return
  if (status === "open") {
    // A job with unfinished writes has a row with a heartbeat, which `scopes` keeps. This log does not show the wait for
    // a nested job, so the inbox would take the job for abandoned. An empty tick removes that row.
    const mustRemoveHeartbeatRow = awaitsNestedJob && job.scopes.onNestedJobSuspended()
    if (mustRemoveHeartbeatRow) store.append([], now)
    return
  }
  store.storeStatus(status, now)
  // a job that has died still needs an operator, so it keeps its entry in the inbox
  if (store.status !== "died") job.stuck?.markUnstuck()
  job.stopRequests.dropRemaining()
  resultOrder.end()
}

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
  job.store.heldSleepEnds.release()
  // the next round inherits from the first tick, and only a process that has stored a tick is sure to own the session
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
