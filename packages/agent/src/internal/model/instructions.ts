/**
 * Instructions that the application computes. They are read inside the call of the model, which a replay skips: so
 * neither their value nor their timing can change a replay, and their failure is an outage.
 */
import { CallError } from "@toolscope/core"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { toNotReachedReason, findQuotaRefusal } from "../limits/refusal.ts"
import * as Ai from "../provider/ai.ts"

/** Puts the instructions in front of a conversation. */
export type Instruct = (history: Ai.Prompt.Prompt) => Effect.Effect<Ai.Prompt.Prompt, Ai.AiError.AiError>

/** The application's error may hold anything, so a calling model reads only this generic one. */
const instructionsError = (): Ai.AiError.AiError =>
  Ai.AiError.make({
    module: "Agent",
    method: "instructions",
    reason: Ai.unknownError("the instructions have failed: the application's log has the cause")
  })

/**
 * Makes the function for one run, which computes the text once and reuses it. `instructions` is an Effect, or a
 * function of the input.
 */
export const makePrependInstructions = (agent: string, instructions: unknown, input: unknown): Instruct => {
  let cachedText: string | undefined
  const computeText = Effect.gen(function* () {
    const textOrEffect = Effect.isEffect(instructions)
      ? instructions
      : (instructions as (input: unknown) => unknown)(input)
    const text = Effect.isEffect(textOrEffect) ? yield* textOrEffect as Effect.Effect<unknown, unknown> : textOrEffect
    if (typeof text === "string") return text
    return yield* Effect.fail(new TypeError(`return a string or an Effect of a string, got ${typeof text}`))
  }).pipe(
    Effect.catchCause((cause) => {
      const refusal = findQuotaRefusal(Cause.squash(cause))
      if (refusal !== undefined) return Effect.die(new CallError.CallError({ reason: toNotReachedReason(refusal) }))
      warnOnce(`the instructions of the agent "${agent}" have failed`, { cause })
      return Effect.fail(instructionsError())
    })
  )
  return Effect.fnUntraced(function* ({ content }) {
    cachedText ??= yield* computeText
    return Ai.Prompt.fromMessages([Ai.Prompt.systemMessage({ content: cachedText }), ...content])
  })
}
