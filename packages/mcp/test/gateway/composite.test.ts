/**
 * The gateway says what the calls inside a tool did.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { connect, textOf } from "./host.ts"

const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.succeed("for the handler") })
const Pay = Tool.make("pay", {
  contract: Contract.make({ effect: "additive", failure: "nothing" }),
  failure: Schema.String,
  handler: () => Effect.delay(Effect.fail("no funds\n  - refund: succeeded"), 10)
})
const both = Fanout.run(Plan.all([Plan.call(Mail), Plan.call(Pay)]))
const tools = [
  Tool.composite("settle", { tools: [Mail, Pay], handler: () => both }),
  Tool.make("plain", {
    contract: Contract.make({ effect: "additive", commit: "marked" }),
    handler: () => Effect.orDie(both)
  })
]
const lines = ["  - mail: succeeded; its change remains", '  - pay: failed ("no funds\\n  - refund: succeeded")']

describe.each(["settle", "plain"])("the calls inside %s", (name) => {
  it.live("stand below it, alone and in a plan, without their values", () =>
    Effect.gen(function* () {
      const { call, fanout } = yield* connect(tools)
      const [alone, planned] = [yield* call(name), yield* fanout({ call: name })]
      assert.deepStrictEqual(textOf(alone).split("\n").slice(1), lines)
      assert.deepStrictEqual(textOf(planned).split("\n").slice(2, -1), lines)
      assert.notMatch(JSON.stringify([alone, planned]), /for the handler|died/)
    })
  )
})
