/**
 * Lets the `prepareStep` of `createChats`, which runs inside a request, name the model that will answer it.
 *
 * - **A chosen model pays its own price.** One without a `charge` pays that of the model whose place it takes. Under a quota or a budget, one
 *   without a price is not asked.
 */
import { CallError } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { Limiters } from "../limits/limiter.ts"
import { listQuotaUnits } from "../limits/reservation.ts"
import type { OutputLimits, Price } from "./cost/bill.ts"
import type { Payment } from "./cost/payment.ts"
import { tokensOnlyPrice, overridePrice } from "./cost/price.ts"
import { findUnpricedUnit } from "./cost/reserve.ts"

/** The price that the application has stated for a model of its list. */
export interface ListedModelPrice {
  /** Replaces amounts of the agent's price. */
  readonly price: Partial<Price>
  /** Whether this price or the agent's has a `charge`. */
  readonly hasCharge: boolean
}

/** `undefined` stands for the model of the request. */
export type ChosenModel = { readonly name: string; readonly listed: ListedModelPrice | undefined } | undefined

/** Resolves once the request may be sent. `prepareStep` may also have changed its output limits. */
export type ChooseModel = (
  chosen: ChosenModel,
  outputLimits: OutputLimits,
  signal: AbortSignal | undefined
) => Promise<void>

export const CurrentChooseModel: Context.Reference<ChooseModel | undefined> = Context.Reference<
  ChooseModel | undefined
>("@toolscope/agent/Choosing", { defaultValue: () => undefined })

const nonRetryableError = (why: string): Error => Object.assign(new Error(why), { isRetryable: false })

/**
 * Provides the function with which `prepareStep` chooses a model during `ask`. A choice changes the price of `payment`,
 * so call this inside `payment.run`.
 */
export const withModelChoice = <A, E, R>(
  payment: Payment,
  agentPrice: Price,
  budgetUnits: ReadonlyArray<string>,
  ask: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.contextWith((services: Context.Context<never>) => {
    const originalPrice = payment.price
    const quotaUnits = listQuotaUnits(Context.get(services, Limiters))
    let reservedModelName: string | undefined
    let refusal: CallError.NotReached | undefined
    const priceOf = (chosen: ChosenModel): Price => {
      if (chosen === undefined) return originalPrice
      const { listed: listedPrice, name } = chosen
      const { ceiling, charge } = listedPrice?.price ?? {}
      const statedPrice = listedPrice === undefined ? tokensOnlyPrice : overridePrice(agentPrice, { ceiling, charge })
      const unpricedUnit = findUnpricedUnit([...quotaUnits, ...budgetUnits], statedPrice)
      if (unpricedUnit !== undefined)
        throw nonRetryableError(
          `prepareStep has chosen ${name}, which has no price in "${unpricedUnit}" for the ${quotaUnits.includes(unpricedUnit) ? "quota" : "budget"}: list it in the option model, as { model, charge }`
        )
      // Under a quota in a unit other than tokens, the check above has found a price, even if that is only a ceiling.
      const hasPrice = listedPrice?.hasCharge === true || quotaUnits.some((unit) => unit !== "tokens")
      return { ...originalPrice, ...(hasPrice ? statedPrice : overridePrice(originalPrice, { ceiling, charge })) }
    }
    const choose: ChooseModel = async (chosen, outputLimits, signal) => {
      const { outputLimit, statedOutputLimit } = payment.price
      const hasSameLimits =
        outputLimits.outputLimit === outputLimit && outputLimits.statedOutputLimit === statedOutputLimit
      const isReserved = chosen?.name === reservedModelName && hasSameLimits
      if (refusal === undefined && !isReserved) {
        // After an abort the payment may have ended, so it must not reserve again.
        signal?.throwIfAborted()
        const changePrice = Effect.result(payment.changePrice({ ...priceOf(chosen), ...outputLimits }))
        reservedModelName = chosen?.name
        const result = await Effect.runPromiseWith(services)(changePrice, { signal })
        if (Result.isFailure(result)) refusal = result.failure
      }
      if (refusal !== undefined) throw nonRetryableError(refusal.why)
    }
    return Effect.catch(Effect.provideService(ask, CurrentChooseModel, choose), (error) =>
      refusal === undefined ? Effect.fail(error) : Effect.die(new CallError.CallError({ reason: refusal }))
    )
  })
