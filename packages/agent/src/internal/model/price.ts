/**
 * The price of a model, and the charge for each request to it.
 *
 * - **The price follows the model.** An agent in a tool that uses the model of the agent around it pays that agent's price.
 * - **No request is free.** A request that ends before the provider has reported its usage is charged by an estimate.
 */
import { Attempt, type Budget } from "@toolscope/core"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { addToTally } from "@toolscope/core/internal/shared/tally"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Ai from "../provider/ai.ts"
import { estimate } from "./estimate.ts"

export interface Price {
  readonly ceiling: Budget.Amounts
  readonly charge: (usage: Ai.Usage) => Budget.Amounts
}

/** The price that an application has stated for a model service. */
export interface Stated {
  readonly provider: unknown
  readonly ceiling: Price["ceiling"] | undefined
  readonly charge: Price["charge"] | undefined
}

/** The price of the agent in whose tool this code runs. */
export const PriceAround: Context.Reference<Stated | undefined> = Context.Reference<Stated | undefined>(
  "@toolscope/agent/PriceAround",
  { defaultValue: () => undefined }
)

const both =
  (first: Price["charge"], second: Price["charge"]): Price["charge"] =>
  (usage) => ({ ...first(usage), ...second(usage) })

/** An agent's own amounts replace the inherited ones of the same name ("The price follows the model"). */
export const statedPrice = ({ ceiling, charge }: Partial<Price> = {}): Effect.Effect<Stated> =>
  Effect.gen(function* () {
    const provider = Option.getOrUndefined(yield* Effect.serviceOption(Ai.LanguageModel.LanguageModel))
    const around = yield* PriceAround
    const inherited = around?.provider === provider ? around : undefined
    if (around?.charge !== undefined && inherited === undefined && charge === undefined)
      warnOnce(
        "a sub-agent has its own model but no price, so it costs only tokens: pass it model: { ceiling, charge }"
      )
    return {
      provider,
      ceiling: (ceiling ?? inherited?.ceiling) && { ...inherited?.ceiling, ...ceiling },
      charge: charge && inherited?.charge ? both(inherited.charge, charge) : (charge ?? inherited?.charge)
    }
  })

const inTokens: Price["charge"] = ({ inputTokens, outputTokens }) => ({ tokens: inputTokens + outputTokens })

/** An agent without a price of its own also counts tokens, because its own budget may limit them. */
export const priceOf = (own: Partial<Price>, { ceiling, charge }: Stated): Price => ({
  ceiling: { ...(own.ceiling == null && { tokens: 1 }), ...ceiling },
  charge: charge === undefined ? inTokens : own.charge == null ? both(inTokens, charge) : charge
})

/** Charges a request to the current attempt ("No request is free"). `ask` reports everything that the model writes. */
export const charged = <E, R>(
  { ceiling, charge }: Price,
  prompt: Ai.Prompt.Prompt,
  tools: Ai.Toolkit.WithHandler<Ai.AiTools>,
  ask: (onWritten: (delta: string) => void) => Effect.Effect<Ai.Answer, E, R>
): Effect.Effect<Ai.Answer, E, R> =>
  Effect.suspend(() => {
    let written = 0
    const pay = (usage: Ai.Usage) =>
      Effect.andThen(addToTally({ input: usage.inputTokens, output: usage.outputTokens }), () =>
        Attempt.spend(charge(usage))
      )
    return Effect.onExit(
      ask((delta) => void (written += delta.length)),
      (exit) => {
        if (Exit.isSuccess(exit)) return exit.value.isMeasured ? pay(exit.value.usage) : Attempt.spend(ceiling)
        // providers do not bill a request that they refuse
        return written > 0 || Exit.hasInterrupts(exit) ? pay(estimate(prompt, tools.tools, written)) : Effect.void
      }
    )
  })
