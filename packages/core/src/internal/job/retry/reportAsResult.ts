/**
 * The job of `toolscope run`, of `serve`, or of `run` with promises returns the report of its plan, and so succeeds even if that plan
 * fails. Its log says so, because a retry must tell it from a job whose own code has handled a failure.
 */
import * as Effect from "effect/Effect"
import { CurrentJob } from "../../engine/job/state/places.ts"

/** Run this inside the job, before it returns the report. */
export const noteReportAsResult = ({ status }: { readonly status: string }): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    const store = fiber.getRef(CurrentJob)?.engine.job?.store
    if (store !== undefined) store.reportsFailure = status !== "succeeded"
    return Effect.void
  })
