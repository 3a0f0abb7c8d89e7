import { OnDefect } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import * as ErrorReporter from "effect/ErrorReporter"

/** Sends the defects of the handlers inside to the `ErrorReporter`. That module is unstable, so the core must not import it. */
export const withDefectReporting = <A, E, R>(calls: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(calls, OnDefect, ErrorReporter.report)
