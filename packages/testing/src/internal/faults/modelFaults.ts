/**
 * Fails an agent's model. A **failure** is one error that no retry helps, after which another model may take over. An
 * **outage** is temporary, but outlasts the agent's own retries and fallbacks, so the code around the agent meets it.
 */
import type { SiteCall } from "@toolscope/core/internal/shared/sweep"
import * as AiError from "effect/ai/AiError"
import * as Effect from "effect/Effect"
import * as ExecutionPlan from "effect/ExecutionPlan"
import type { Fault, FaultPoint } from "./faults.ts"
import { modelLabel, type Trial } from "./trial.ts"

const modelPoint: FaultPoint = { kind: "model", name: "model", label: modelLabel, isRecovery: false }

/** An outage ends after this many errors, because an agent may retry without a limit. */
const maxErrorsPerOutage = 20

const failWith = (mode: Fault["mode"]): Effect.Effect<never, AiError.AiError> => {
  const reason =
    mode === "outage of"
      ? new AiError.InternalProviderError({ description: "the sweep has taken the model down" })
      : new AiError.QuotaExhaustedError({})
  return Effect.fail(AiError.make({ module: "Sweep", method: "everyFault", reason }))
}

export type AskModel = <A, E, R>(
  call: SiteCall,
  ask: () => Effect.Effect<A, E, R>
) => Effect.Effect<A, E | AiError.AiError, R>

/** Makes the function through which one process asks its models. */
export const makeUnreliableModel = (trial: Trial): AskModel => {
  let outage: { readonly run: object; errors: number } | undefined
  return Effect.fnUntraced(function* ({ run }, ask) {
    const isFallback = (yield* ExecutionPlan.CurrentMetadata).attempt > 1
    if (outage !== undefined && outage.errors < maxErrorsPerOutage && (run === outage.run || isFallback)) {
      outage.errors++
      trial.recordEvent("the model was still down")
      return yield* failWith("outage of")
    }
    const fault = trial.reachPoint(modelPoint)
    if (fault === undefined) return yield* ask()
    if (fault.mode === "outage of") outage = { run, errors: 1 }
    trial.recordEvent({ _tag: "fault", fault })
    return yield* failWith(fault.mode)
  })
}
