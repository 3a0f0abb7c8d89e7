/**
 * The job of `toolscope run` or `serve` returns the report of its plan, and so succeeds even if that plan fails. With promises, `run` does
 * that for a plan that was stopped or refused.
 *
 * The job's log says so, because a retry and the list of sessions must tell it from a job whose own code has handled a failure.
 */
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { hasBehaviour } from "../../data/formats/rulesVersion.ts"
import { CurrentJob } from "../../engine/job/state/places.ts"
import { rulesVersionIn, type Tick } from "../../log/encode.ts"
import { asTicks } from "../../log/ticks.ts"

/** Run this inside the job, before it returns the report. */
export const noteReportAsResult = ({ status }: { readonly status: string }): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    const store = fiber.getRef(CurrentJob)?.engine.job?.store
    if (store !== undefined) store.reportsFailure = status !== "succeeded"
    return Effect.void
  })

export const reportsFailure = (ticks: ReadonlyArray<Json | Tick>): boolean =>
  asTicks(ticks).some((tick) => tick.reportsFailure === true)

/** Also true for a session of earlier rules, whose log does not tell. */
export const mayReportFailure = (ticks: ReadonlyArray<Json | Tick>): boolean =>
  reportsFailure(ticks) || !hasBehaviour(rulesVersionIn(ticks), "notesReportAsResult")
