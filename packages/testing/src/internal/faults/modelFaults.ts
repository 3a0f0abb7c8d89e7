/**
 * Fails an agent's model. A **failure** is one error that no retry helps, after which another model may take over. An
 * **outage** is temporary, but outlasts the agent's own retries and fallbacks, so the code around the agent meets it.
 */
import type { SiteCall } from "@toolscope/core/internal/shared/sweep"
import * as AiError from "effect/ai/AiError"
import * as Effect from "effect/Effect"
import * as ExecutionPlan from "effect/ExecutionPlan"
import type { Fault, Point } from "./faults.ts"
import { theModel, type Trial } from "./trial.ts"

const point: Point = { kind: "model", name: "model", words: theModel, isRemedy: false }

/** An outage ends after this many errors, because an agent may retry without a limit. */
const longestOutage = 20

const failWith = (how: Fault["how"]): Effect.Effect<never, AiError.AiError> => {
  const reason =
    how === "outage of"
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
    if (outage !== undefined && outage.errors < longestOutage && (run === outage.run || isFallback)) {
      outage.errors++
      trial.tell("the model was still down")
      return yield* failWith("outage of")
    }
    const fault = trial.reach(point)
    if (fault === undefined) return yield* ask()
    if (fault.how === "outage of") outage = { run, errors: 1 }
    trial.tell({ _tag: "fault", fault })
    return yield* failWith(fault.how)
  })
}
