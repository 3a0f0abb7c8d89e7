// The contract of the payment in the manual's recipe for effect/ai. Confirm each "check" for your bank.
import { Contract } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { shop } from "./shop.ts"

const landsWithin = 5_000 // check: the bank drops a request after this many milliseconds
export const payOnce = Contract.once(["order"], {
  repeat: "keyed", // check: the bank accepts idempotency keys
  isAnswer: Contract.isPlainRefusal, // check: after an error such as a 402, nothing was charged
  probeSeesAll: true, // check: the probe finds the payments of all users
  mergeTries: true, // one alert for all tries of a payment
  interruption: "never", // a stop lets a running payment finish
  landsWithin,
  probe: Effect.fn(function* ({ requestId, sentAt = Infinity }) {
    const mayArrive = (yield* Clock.currentTimeMillis) < sentAt + landsWithin
    const receipt = yield* Effect.tryPromise(() => shop.findReceipt(requestId))
    if (receipt !== undefined) return Contract.found(receipt)
    return mayArrive ? yield* Effect.fail("the payment may still arrive") : false
  })
})
