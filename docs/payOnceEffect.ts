// The contract of the payment in the manual's recipe for effect/ai. Confirm each "check" for your bank.
import { Contract } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { shop } from "./shop.ts"

export const payOnce = Contract.once(["order"], {
  repeat: "keyed", // check: the bank accepts idempotency keys
  isAnswer: Contract.isPlainRefusal, // check: after an error such as a 402, nothing was charged
  probeSeesAll: true, // check: the probe finds the payments of all users
  interruption: "never", // a stop lets a running payment finish
  landsWithin: "5 seconds", // check: the bank drops a request that is older
  probe: Effect.fn(function* ({ requestId }) {
    const receipt = yield* Effect.tryPromise(() => shop.findReceipt(requestId))
    return receipt !== undefined && Contract.found(receipt)
  })
})
