/**
 * A document with several faults reports all of them at once, in plan order, each with a remedy.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Plan, PlanDocument, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"

const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed(1) })

const faultsOf = (self: Effect.Effect<unknown, { readonly faults: ReadonlyArray<object> }>) =>
  Effect.map(Effect.flip(self), ({ faults }) =>
    faults.map((fault) => {
      const { _tag, pointer } = fault as { readonly _tag: string; readonly pointer: string }
      return `${pointer} ${_tag}`
    })
  )

describe("a document with faults at its top level", () => {
  it.effect("lists every wrong setting beside an unknown key", () =>
    Effect.gen(function* () {
      const document = {
        toolscope: 1,
        plan: { call: "lok" },
        drain: "2 moments",
        undo: -1,
        concurrency: 0,
        budget: { attempts: -1, usd: 1, costs: { tokens: "many" } },
        extra: 1
      }
      assert.deepStrictEqual(yield* faultsOf(PlanDocument.decode(document, [Look])), [
        "/budget/attempts BadSetting",
        "/budget/costs/tokens BadSetting",
        "/budget/usd BadShape",
        "/concurrency BadSetting",
        "/drain BadDuration",
        "/extra BadShape",
        "/plan/call UnknownTool",
        "/undo BadDuration"
      ])
    })
  )

  it.effect("lists a setting of the wrong type once, and the other faults, too", () =>
    Effect.gen(function* () {
      const document = { toolscope: 1, plan: { call: "look" }, drain: true, concurrency: "8", undo: "infinity" }
      assert.deepStrictEqual(yield* faultsOf(PlanDocument.decode(document, [Look])), [
        "/concurrency BadShape",
        "/drain BadShape",
        "/undo BadDuration"
      ])
    })
  )

  it.effect("names a misspelled key", () =>
    Effect.gen(function* () {
      const document = { toolscope: 1, plan: { call: "look", timout: 5 } }
      const { faults } = yield* Effect.flip(PlanDocument.decode(document, [Look]))
      assert.deepStrictEqual(faults, [{ pointer: "/plan/timout", _tag: "BadShape", message: "Unknown key" }])
    })
  )
})

describe("a plan that contains code", () => {
  it.effect("lists everything that cannot be encoded, in plan order", () =>
    Effect.gen(function* () {
      const inline = Plan.effect(Effect.void, Contract.readOnly)
      const plan = Plan.all({ a: inline, b: Plan.quorum(1, [inline], { agree: () => true }), c: inline })
      assert.deepStrictEqual(yield* faultsOf(PlanDocument.encode(plan)), [
        "/plan/all/0/call Unsupported",
        "/plan/all/1/agree Unsupported",
        "/plan/all/1/of/0/call Unsupported",
        "/plan/all/2/call Unsupported"
      ])
    })
  )
})

describe("the JSON Schema of a plan", () => {
  it("forbids unknown keys at every depth, except for the names of costs", () => {
    const open: Array<unknown> = []
    let objects = 0
    JSON.stringify(PlanDocument.jsonSchema(), (key, value: unknown) => {
      if (key === "costs") return undefined
      if (typeof value === "object" && value !== null && "type" in value && value.type === "object") {
        objects++
        if (!("additionalProperties" in value) || value.additionalProperties !== false) open.push(value)
      }
      return value
    })
    assert.deepStrictEqual(open, [])
    assert.isAbove(objects, 8)
  })
})

it.effect.each([[[{ call: "look" }]], ["look"], [null]])(
  "%j in place of a document is refused with an example",
  ([document]) =>
    Effect.gen(function* () {
      const { faults } = yield* Effect.flip(PlanDocument.decode(document, [Look]))
      assert.lengthOf(faults, 1)
      const example: unknown = JSON.parse(/\{"toolscope".*\}/.exec(faults[0]!.message)![0].replaceAll("TOOL", "look"))
      yield* PlanDocument.decode(example, [Look])
    })
)
