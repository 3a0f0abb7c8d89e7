/**
 * Lets the `prepareStep` of `createChats`, which runs inside a request, name the model that will answer it.
 *
 * - **A chosen model pays its own price.** One without a `charge` pays that of the model whose place it takes. Under a quota, one
 *   without a price is not asked.
 */
import { CallError } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { Limiters } from "../limits/limiter.ts"
import { listQuotaUnits } from "../limits/reservation.ts"
import type { Price } from "./cost/bill.ts"
import type { Payment } from "./cost/payment.ts"
import { inTokensOnly, over } from "./cost/price.ts"
import { findUnpriced } from "./cost/reserve.ts"

/** The price that the application has stated for a model of its list. */
export interface Listed {
  /** Replaces amounts of the agent's price. */
  readonly price: Partial<Price>
  /** Whether this price or the agent's has a `charge`. */
  readonly hasCharge: boolean
}

/** `undefined` stands for the model of the request. */
export type Chosen = { readonly name: string; readonly listed: Listed | undefined } | undefined

/** Resolves once the request may be sent. `prepareStep` may also have changed its `outputLimit`. */
export type Choose = (chosen: Chosen, outputLimit: number | undefined, signal: AbortSignal | undefined) => Promise<void>

export const Choosing: Context.Reference<Choose | undefined> = Context.Reference<Choose | undefined>(
  "@toolscope/agent/Choosing",
  { defaultValue: () => undefined }
)

const notAsked = (why: string): Error => Object.assign(new Error(why), { isRetryable: false })

/** Use it inside the payment. */
export const withChoice = <A, E, R>(
  payment: Payment,
  ofAgent: Price,
  ask: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.contextWith((services: Context.Context<never>) => {
    const own = payment.price
    const units = listQuotaUnits(Context.get(services, Limiters))
    let paidFor: string | undefined
    let refusal: CallError.NotReached | undefined
    const priceOf = (chosen: Chosen): Price => {
      if (chosen === undefined) return own
      const { listed, name } = chosen
      const { ceiling, charge } = listed?.price ?? {}
      const stated = listed === undefined ? inTokensOnly : over(ofAgent, { ceiling, charge })
      const unit = findUnpriced(units, stated)
      if (unit !== undefined)
        throw notAsked(
          `prepareStep has chosen ${name}, which has no price in "${unit}" for the quota: list it in the option model, as { model, charge }`
        )
      // a quota accepts a ceiling as the whole price
      const hasPrice = listed?.hasCharge === true || units.some((one) => one !== "tokens")
      return { ...own, ...(hasPrice ? stated : over(own, { ceiling, charge })) }
    }
    const choose: Choose = async (chosen, outputLimit, signal) => {
      const isPaidFor = chosen?.name === paidFor && outputLimit === payment.price.outputLimit
      if (refusal === undefined && !isPaidFor) {
        // the payment may be over
        signal?.throwIfAborted()
        const changed = Effect.result(payment.changePrice({ ...priceOf(chosen), outputLimit }))
        paidFor = chosen?.name
        const result = await Effect.runPromiseWith(services)(changed, { signal })
        if (Result.isFailure(result)) refusal = result.failure
      }
      if (refusal !== undefined) throw notAsked(refusal.why)
    }
    return Effect.catch(Effect.provideService(ask, Choosing, choose), (error) =>
      refusal === undefined ? Effect.fail(error) : Effect.die(new CallError.CallError({ reason: refusal }))
    )
  })
