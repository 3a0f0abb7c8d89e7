// The contract of the payment in the manual's recipes with promises. Confirm each "check" for your bank.
import { contract, isPlainRefusal } from "@toolscope/promise"
import { shop } from "./shop.ts"

const landsWithin = 5_000 // check: the bank drops a request after this many milliseconds
export const payOnce = contract.once(["order"], {
  repeat: "keyed", // check: the bank accepts idempotency keys
  isAnswer: isPlainRefusal, // check: after an error such as a 402, nothing was charged
  probeSeesAll: true, // check: the probe finds the payments of all users
  mergeTries: true, // one alert for all tries of a payment
  landsWithin,
  probe: async ({ requestId, sentAt = Infinity }) => {
    const mayArrive = Date.now() < sentAt + landsWithin
    const receipt = await shop.findReceipt(requestId)
    if (receipt !== undefined) return contract.found(receipt)
    if (mayArrive) throw new Error("the payment may still arrive")
    return false
  }
})
