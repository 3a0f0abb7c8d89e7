/** The helpers with which a job calls another `Program`. `@toolscope/cluster` makes those calls. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { suspensionReason } from "../../engine/state/attempt.ts"
import { callerOf } from "../../engine/state/liveRun.ts"
import type { Job } from "../job.ts"
import { orderedStep } from "../steps.ts"

/**
 * Runs `stop` if the job gives `wait` up, as after a stop, a timeout or a lost race. A suspension, a handover and a halt
 * give nothing up, because the next run waits again.
 *
 * The stop is a step, so that a replay neither repeats it nor continues sooner than the first run did.
 */
export const stopIfGivenUp = <A, E, R>(
  job: Job,
  wait: Effect.Effect<A, E, R>,
  stop: { readonly stepName: string | undefined; readonly effect: Effect.Effect<void> }
): Effect.Effect<A, E, R> =>
  Effect.onError(wait, (cause) =>
    Effect.withFiber((fiber) => {
      const { lifecycle, runs, time } = job
      const stopOfHandler = callerOf(fiber)?.signal.reason
      const waitsAgain = lifecycle.isEnding || stopOfHandler === suspensionReason || time.hasSuspendedNestedJob
      if (Cause.hasFails(cause) || waitsAgain) return Effect.void
      const unstoredStop = runs.withoutSuspending(stop.effect)
      // a job or a handler that was stopped replays no further
      if (stop.stepName === undefined || lifecycle.isInterrupted || stopOfHandler !== undefined) return unstoredStop
      // a job that replays only to be stopped begins no new step
      return Effect.catchDefect(orderedStep(stop.stepName, stop.effect, { success: Schema.Void }), () => unstoredStop)
    })
  )
