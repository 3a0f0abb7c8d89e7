// The contract of the payment in the manual's recipes with promises. Confirm each "check" for your bank.
import { contract, isPlainRefusal } from "@toolscope/promise"
import { shop } from "./shop.ts"

export const payOnce = contract.once(["order"], {
  repeat: "keyed", // check: the bank accepts idempotency keys
  isAnswer: isPlainRefusal, // check: after an error such as a 402, nothing was charged
  probeSeesAll: true, // check: the probe finds the payments of all users
  landsWithin: "5 seconds", // check: the bank drops a request that is older
  probe: async ({ requestId }) => {
    const receipt = await shop.findReceipt(requestId)
    return receipt !== undefined && contract.found(receipt)
  }
})
