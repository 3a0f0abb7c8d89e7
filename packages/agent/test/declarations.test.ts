/**
 * A model can say what it means with `fanout`, and learns what it can do about a refusal.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { continueGolden } from "./golden.ts"
import { calls, resultsOf } from "./support.ts"

const tools = [
  Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.delay(Effect.succeed("seen"), 100) }),
  Tool.make("mail", { contract: Contract.irreversible, failure: Schema.String, handler: () => Effect.fail("bounced") })
]

const resultOf = (turn: ScriptedModel.Turn, options: Partial<Agent.Options<typeof tools>> = {}) =>
  Agent.run({ prompt: "go", tools, ...options }).pipe(
    Effect.provide(ScriptedModel.layer([turn, "Done."])),
    Effect.map((end) => resultsOf(end)["1"]!.result)
  )

const both = [
  { id: "a", call: "mail" },
  { id: "b", call: "look" }
]

describe("a plan of the model", () => {
  it.live("lets each call in a list under settled finish, and needs no version", () =>
    Effect.gen(function* () {
      const result = yield* resultOf(calls(["1", "fanout", { plan: { settled: both } }]))
      assert.deepStrictEqual(
        result.calls.map(({ id, outcome, value }: any) => `${id} ${outcome ?? value}`),
        ["/a Failed", "/b seen"]
      )
    })
  )

  it.live("may still set drain, undo and budget", () =>
    Effect.gen(function* () {
      const settings = { drain: "1 second", undo: "1 second", budget: { calls: 1 } }
      const result = yield* resultOf(calls(["1", "fanout", { plan: { call: "look" }, ...settings }]))
      assert.strictEqual(result.plan, "succeeded")
    })
  )

  it.live("stays refused in a session in which 0e67a7d4 refused its list, or its missing version", () =>
    Effect.gen(function* () {
      const end = yield* continueGolden("0e67a7d4/shorthand", tools)
      const { bare, list } = resultsOf(end)
      assert.deepStrictEqual([end._tag, list?.result.outcome, bare?.result.outcome], ["Answered", "Refused", "Refused"])
    })
  )
})

describe("a refusal says what the model can do", () => {
  it.live("about its own plan", () =>
    Effect.gen(function* () {
      const { message } = yield* resultOf(calls(["1", "fanout", { plan: { atomic: { all: both } } }]))
      assert.match(message, /may have to undo it: move the call out of that node, or tell the user/)
    })
  )

  it.live("about the plan of the application", () =>
    Effect.gen(function* () {
      const { message } = yield* resultOf(calls(["1", "mail"]), { plan: ([call]) => Plan.atomic(call!.plan) })
      assert.match(message, /may have to undo it: the application planned it this way, so use another tool/)
    })
  )
})
