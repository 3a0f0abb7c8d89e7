/**
 * A stored answer of a model is read under the rules of its time.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { continueGolden } from "./golden.ts"
import { calls, resultsOf } from "./support.ts"

const counted = () => {
  const ran: Array<string> = []
  const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.sync(() => ran.push("look")) })
  return { ran, tools: [Look] }
}

describe("a session that 0e67a7d4 suspended", () => {
  it.effect('still refuses the stored plan with a deadline of "300 ms"', () =>
    Effect.gen(function* () {
      const { ran, tools } = counted()
      const end = yield* continueGolden("0e67a7d4/duration", tools)
      assert.strictEqual(end._tag, "Answered")
      assert.strictEqual(resultsOf(end, 1)["1"]?.result.outcome, "Refused")
      assert.strictEqual(resultsOf(end, 2)["2"]?.result, "confirmed")
      assert.deepStrictEqual(ran, [])
    })
  )

  it.effect(
    "still refuses the call that it refused as a loop after a change, and allows it after the next change",
    () =>
      Effect.gen(function* () {
        let checks = 0
        const Edit = Tool.make("edit", { contract: Contract.idempotent, handler: () => Effect.void })
        const Check = Tool.make("check", {
          contract: Contract.readOnly,
          handler: () => Effect.sync(() => ++checks),
          failure: Schema.String
        })
        const script = [calls(["a", "edit"]), calls(["b", "check"]), "Done."]
        const end = yield* continueGolden("0e67a7d4/loop", [Edit, Check], script)
        assert.match(resultsOf(end, 5)["5"]?.result.message, /^Not run: it has already failed 3 times/)
        assert.deepStrictEqual([end._tag, resultsOf(end, 8)["b"]?.result, checks], ["Answered", 1, 1])
      })
  )
})

describe("a session that 0.3.0 suspended", () => {
  // three calls timed out. The model repeated them, with the amount as text
  it.effect("keeps its decisions about repeats, and still holds back the change in doubt", () =>
    Effect.gen(function* () {
      const ran: Array<string> = []
      const parameters = Schema.Struct({ amount: Schema.Int })
      const toolOf = (name: string, contract: Contract.Contract) =>
        Tool.make(name, { parameters, contract, handler: () => Effect.sync(() => void ran.push(name)) })
      const probe = () => Effect.sync(() => ran.push("probe") > 0)
      const tools = [
        toolOf("pay", Contract.make({ effect: "additive", probe })),
        toolOf("refund", Contract.make({ effect: "additive", repeat: "keyed" })),
        toolOf("wire", Contract.irreversible)
      ]
      const again = [{ id: "wire3", call: "wire", params: { amount: 5 } }]
      const end = yield* continueGolden("0.3.0/repeats", tools, [again, "Done."])
      const { pay2, refund2, wire2 } = resultsOf(end, 2)
      assert.include(resultsOf(end, 1)["pay1"]?.result.message, "no answer within 20 ms")
      assert.deepStrictEqual([pay2?.result, refund2?.result, end._tag, ran], ["done", "done", "Answered", []])
      for (const refused of [wire2, resultsOf(end, 4)["wire3"]])
        assert.match(refused?.result.message, /^Not run: an equal call may already have happened/)
    })
  )
})

describe("a new answer of the model", () => {
  it.effect("is stored with the version of the rules", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const run = Session.run(Agent.run({ prompt: "go", tools: [] }), { id: "new", log })
      yield* Effect.provide(run, ScriptedModel.layer(["Done."]))
      assert.include(JSON.stringify(yield* log.read("new")), '"rules":4')
    })
  )
})
