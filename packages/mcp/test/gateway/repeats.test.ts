/**
 * A host's model does not blindly repeat a change in doubt.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { connect, textOf } from "./host.ts"

const bank = (contract = Contract.irreversible) => {
  const keys: Array<string> = []
  const handler = () =>
    Effect.flatMap(Attempt.current, (one) => (keys.push(one.idempotencyKey) === 1 ? Effect.die("lost") : Effect.void))
  return { keys, tools: [Tool.make("pay", { contract, handler })] }
}

describe("at the gateway, a repeat of a change in doubt", () => {
  it.live("asks the user, also in a plan", () =>
    Effect.gen(function* () {
      const { keys, tools } = bank()
      const messages: Array<string> = []
      const { call } = yield* connect(tools, {
        elicit: ({ message }) => ({ action: "accept", content: { approved: messages.push(message) > 1 } })
      })
      yield* call("pay", {})
      assert.include(textOf(yield* call("fanout", { toolscope: 1, plan: { call: "pay" } })), "denied")
      assert.match(messages[0]!, /An equal call of .* may have happened/)
      assert.lengthOf(keys, 1)
      yield* call("pay", {})
      assert.lengthOf(new Set(keys), 2)
    })
  )

  it.live("is refused once if the host cannot ask", () =>
    Effect.gen(function* () {
      const { keys, tools } = bank()
      const { call } = yield* connect(tools)
      yield* call("pay", {})
      assert.include(textOf(yield* call("pay", {})), "an equal call may already have happened")
      assert.lengthOf(keys, 1)
      yield* call("pay", {})
      assert.lengthOf(keys, 2)
    })
  )

  it.live("keeps its key if it is keyed, and a further call gets a notice", () =>
    Effect.gen(function* () {
      const { keys, tools } = bank(Contract.make({ effect: "additive", repeat: "keyed" }))
      const { call } = yield* connect(tools)
      yield* Effect.repeat(call("pay", {}), { times: 1 })
      assert.deepStrictEqual(keys, [keys[0], keys[0]])
      assert.include(textOf(yield* call("pay", {})), "pay: This is the second equal call")
    })
  )

  it.live("runs if the rule is off", () =>
    Effect.gen(function* () {
      const { keys, tools } = bank()
      const { call } = yield* connect(tools, { holdRepeats: false })
      yield* Effect.repeat(call("pay", {}), { times: 1 })
      assert.lengthOf(keys, 2)
    })
  )
})
