/** The plan of `0.6.0/stoppedWrite.json`. Its process died during the search, right after `/pay` was stopped in the queue. */
import { Contract, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"

export const stoppedWrite = (did: Array<string>): Plan.Plan<unknown> => {
  const call = (name: string, contract: Contract.Contract) =>
    Plan.settled(
      Plan.call(
        Tool.make(name, {
          contract,
          handler: () =>
            Effect.delay(
              Effect.sync(() => did.push(name)),
              500
            )
        })
      )
    )
  return Plan.all({
    search: call("search", Contract.readOnly),
    pay: call("pay", Contract.irreversible),
    mail: call("mail", Contract.irreversible)
  })
}
