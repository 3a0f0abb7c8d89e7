/**
 * Decides whether `Session.run` executes the code of its job once more, before it returns.
 *
 * Say a replay diverges, because a release of Toolscope has reworded a result that the log quotes. A second replay in
 * the older wording will match, so the caller need not hear of the first. Each case below is an end that another
 * execution can mend in such a way.
 */
import * as Effect from "effect/Effect"
import type { LogError } from "../../Log.ts"
import type { ExitedExecution, JobRequest } from "./execution.ts"
import type { Job, JobError } from "./job.ts"

/**
 * Returns the next execution, or `undefined` if the end of this one counts. After a divergence that no other replay can
 * mend, sets `earlyEnd` to the error that counts.
 */
export const executeAgainIfNeeded = <A, E, R>(
  execution: ExitedExecution<A, E, R>,
  executeJob: (request: JobRequest<A, E, R>) => Effect.Effect<A, E | JobError, R>
): Effect.Effect<A, E | JobError, R> | undefined => {
  const { earlyEnd, job, request } = execution
  const [, snapshot, , deferredTakeover] = execution.opened
  const executeAfter = (first: Effect.Effect<unknown, LogError>) => Effect.andThen(first, executeJob(request))
  if (earlyEnd === undefined && mustRetryAtOnce(execution)) return executeAfter(job.store.flush)

  // The job was suspended, but a stop has ended the last run that waited for an answer. So nothing would wake it.
  const hasNothingToAwait = !job.runs.hasSuspendedFanout && !job.runs.isSuspendedAsleep && !hasHeldCalls(job)
  if (earlyEnd?._tag === "Suspended" && hasNothingToAwait) return executeAfter(job.store.flushIfAppended())

  // A job that seems finished is replayed without taking its session over, until it needs to write. If that takeover has
  // replaced a process that was running the job, we must continue it ("Somebody continues" in `log/glance.ts`).
  if (earlyEnd?._tag === "LogError" && deferredTakeover?.mustRestartJob === true)
    return executeAfter(awaitRepeatedUndos(job))

  if (earlyEnd?._tag !== "Diverged") return undefined
  // A replay that has skipped ticks at a bookmark runs again without it ("Only a full replay diverges" in `bookmarks.ts`).
  // A full one may run again in an older wording. Or, if a deploy has changed a tool inside a stored fan-out, the next
  // replay lets the code continue without that fan-out ("Only a replay can tell" in `outdated.ts`).
  const hasBegunAtBookmark = snapshot.bookmark !== undefined
  const next = hasBegunAtBookmark ? "again" : request.divergenceRetries.retryOrFail(job.replay.divergence!)
  if (next !== "again") {
    execution.earlyEnd = next
    return undefined
  }
  snapshot.forgetBookmark()
  return executeAfter(Effect.andThen(job.store.flushIfAppended(), awaitRepeatedUndos(job)))
}

/**
 * An earlier process has stored a temporary failure, and has crashed or handed over before the job could fail with
 * it. This execution has only replayed that failure, so it should try the call again instead of reporting old news.
 */
export const mustRetryAtOnce = <A, E, R>({ job, request }: ExitedExecution<A, E, R>): boolean =>
  job.failureForNow?.isReplayed === true && job.store.hasAppended && request.retries !== "none"

/** Whether a suspended job waits for a held call. */
export const hasHeldCalls = (job: Job): boolean => job.heldWrites.size > 0

/**
 * After a halt, another process may have taken the job over. If that process has undone a write
 * whose request from here arrived only afterwards, this one repeats the undo (`overtaken.ts`). Waits for that.
 */
const awaitRepeatedUndos = (job: Job): Effect.Effect<unknown> => job.overtaken.awaitRepeatedUndos
