/**
 * A `Payment` owns the price and the reservation of one request to a provider. Answers, summaries and direct calls all have one.
 *
 * - **Every request reserves.** It takes what its attempt has reserved ahead, or else reserves for itself.
 *
 * A `Receipt` notes what the request has received, and its `Bill` says what that costs.
 */
import type { CallError } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { checkCharge } from "../../limits/admit.ts"
import { Limiters } from "../../limits/limiter.ts"
import { EnclosingModelRequests, reserveOnQuotas } from "../../limits/limitedRequest.ts"
import { type CostInUnit, zeroCost } from "../../limits/quotaClient.ts"
import { listQuotaUnits, Reservation } from "../../limits/reservation.ts"
import { CurrentCostHolder } from "../../provider/response/reportedCost.ts"
import { type Bill, computeBill, isFreeInUnit, type Price, type Receipt } from "./bill.ts"
import { computeReservation } from "./reserve.ts"

/**
 * The cost with which the quotas are settled. Throws if `charge` returns invalid amounts, and the request then costs
 * its whole reservation.
 */
const computeQuotaCost = ({ ending, isFree, computeLimitsCost }: Bill, { price }: Payment): CostInUnit => {
  if (isFree === true) return zeroCost
  const amounts = checkCharge(computeLimitsCost?.() ?? {})
  if (ending === "measured") return (unit, reserved) => amounts[unit] ?? reserved
  const freeUnits = Object.keys(amounts).filter((unit) => isFreeInUnit(unit, price, amounts))
  return (unit, reserved) => (freeUnits.includes(unit) ? 0 : Math.max(amounts[unit] ?? 0, reserved))
}

const reserveForPayment = Effect.fnUntraced(function* (payment: Payment): Effect.fn.Return<void, CallError.NotReached> {
  const limiters = yield* Limiters
  if (listQuotaUnits(limiters).length === 0) return
  const { attempt, price, receipt } = payment
  const costRange = yield* computeReservation(limiters, price, () => receipt.estimate())
  const limitedRequests = yield* EnclosingModelRequests
  const currentRequest = limitedRequests.at(-1)
  // Take over the reservation that was made before the attempt began, if it is large enough.
  if (currentRequest?.advanceReservation?.covers(costRange.maxCost) === true) {
    payment.reservation = currentRequest.advanceReservation
    currentRequest.advanceReservation = undefined
  } else {
    payment.reservation = new Reservation(limiters, { kind: "model", attempt }, costRange)
    yield* reserveOnQuotas(payment.reservation, limitedRequests, limiters[0]!.timing, /* park */ Effect.void)
  }
  payment.reservation.markStarted()
})

export class Payment {
  price: Price
  readonly receipt: Receipt
  /** The attempt of a tool that asks the model directly. */
  readonly attempt: object | undefined
  reservation: Reservation | undefined

  constructor(price: Price, receipt: Receipt, attempt?: object) {
    this.price = price
    this.receipt = receipt
    this.attempt = attempt
  }

  /** Runs `ask` under the reservation, and passes its bill to `pay`. `onRefused` stands in for a request that a quota has refused. */
  run<A, E, R, E2>(
    ask: Effect.Effect<A, E, R>,
    pay: (bill: Bill) => Effect.Effect<void>,
    onRefused: (reason: CallError.NotReached) => Effect.Effect<never, E2>
  ): Effect.Effect<A, E | E2, R> {
    const askAndPay = Effect.onExit(
      Effect.provideService(ask, CurrentCostHolder, this.receipt.reportedCostHolder),
      (exit) => pay(this.makeBillAndSetCost(exit))
    )
    const reserveAskAndPay = Effect.andThen(Effect.catch(reserveForPayment(this), onRefused), askAndPay)
    return Effect.ensuring(
      reserveAskAndPay,
      Effect.sync(() => this.reservation?.settle())
    )
  }

  /**
   * Refunds the reservation and reserves at a new price. Call it when another model will answer, before anything has
   * been sent.
   */
  changePrice(price: Price): Effect.Effect<void, CallError.NotReached> {
    return Effect.suspend(() => {
      this.price = price
      this.reservation?.setProvenCost(zeroCost)
      this.reservation?.settle()
      return reserveForPayment(this)
    })
  }

  private makeBillAndSetCost(exit: Exit.Exit<unknown, unknown>): Bill {
    const bill = computeBill(this.price, this.receipt, exit)
    this.reservation?.setProvenCost(computeQuotaCost(bill, this))
    return bill
  }
}
