/**
 * The text that the model reads of a success, for tools of every kind.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Tool } from "@toolscope/core"
import { contract, tool } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { chatIn, textOf } from "./chats.ts"
import { calls, resultsOf } from "./support.ts"

const success = Schema.Struct({ degrees: Schema.Number })
const toModelOutput = ({ degrees }: { readonly degrees: number }) => `${degrees} degrees`
const options = { success, contract: Contract.readOnly, toModelOutput }
const value = { degrees: 20 }

const kinds = {
  "an Effect": Tool.make("look", { ...options, handler: () => Effect.succeed(value) }),
  "a promise": Tool.fromPromise("look", { ...options, execute: async () => value }),
  "a function of @toolscope/promise": tool({
    name: "look",
    contract: contract.readOnly,
    toModelOutput,
    execute: () => value
  }) as unknown as Tool.Any
}

const read = (look: Tool.Any) =>
  Effect.map(
    Effect.provide(Agent.run({ prompt: "go", tools: [look] }), ScriptedModel.layer([calls(["1", "look"]), "Done."])),
    (end) => resultsOf(end)["1"]!
  ) as Effect.Effect<ReturnType<typeof resultsOf>[string], unknown>

const notShown = (why: string) =>
  `The call succeeded, so do not repeat it. Its value cannot be shown, because toModelOutput failed: ${why}`

describe("toModelOutput", () => {
  for (const [kind, look] of Object.entries(kinds)) {
    it.live(`decides what the model reads of ${kind}`, () =>
      Effect.gen(function* () {
        const { modelOutput, result } = yield* read(look)
        assert.deepStrictEqual(result, value)
        assert.containSubset(modelOutput, [{ type: "text", text: "20 degrees" }])
      })
    )
  }

  it.effect("can show a file", () =>
    Effect.gen(function* () {
      const file = { type: "file", mediaType: "image/png", data: "AAAA" } as const
      const Shoot = Tool.make("shoot", {
        ...options,
        toModelOutput: () => [file],
        handler: () => Effect.succeed(value)
      })
      assert.containSubset((yield* read(Object.assign(Shoot, { name: "look" }))).modelOutput, [file])
    })
  )

  it.effect("applies to the calls of a plan that the model wrote", () =>
    Effect.gen(function* () {
      const file = { type: "file", mediaType: "image/png", data: "AAAA" } as const
      const handler = () => Effect.succeed(value)
      const tools = [
        kinds["an Effect"],
        Tool.make("shoot", { ...options, toModelOutput: () => [file], handler }),
        Tool.make("json", { ...options, toModelOutput: (value) => JSON.stringify(value), handler })
      ]
      const plan = { all: tools.map(({ name }) => ({ id: name, call: name })) }
      const model = ScriptedModel.layer([calls(["1", "fanout", { toolscope: 1, plan }]), "Done."])
      const { modelOutput, result } = resultsOf(yield* Effect.provide(Agent.run({ prompt: "go", tools }), model))["1"]!
      assert.deepStrictEqual(result.calls, [
        { id: "/look", tool: "look", value: "20 degrees" },
        { id: "/shoot", tool: "shoot", value: "[attached file 1]" },
        { id: "/json", tool: "json", value }
      ])
      assert.containSubset(modelOutput, [{ type: "text", text: JSON.stringify(result) }, file])
    })
  )

  it.effect("does not fail the call if it throws, and the model reads the error instead of the value", () =>
    Effect.gen(function* () {
      const broken = () => {
        throw new Error("broken")
      }
      const Look = Tool.make("look", { ...options, toModelOutput: broken, handler: () => Effect.succeed(value) })
      const { isFailure, modelOutput, result } = yield* read(Look)
      assert.deepStrictEqual([isFailure, result], [false, value])
      assert.containSubset(modelOutput, [{ type: "text", text: notShown("Error: broken") }])
    })
  )

  it.effect("does not end a chat if it returns a malformed part", () =>
    Effect.gen(function* () {
      for (const part of ["a text", { type: "text" }, { type: "file", mediaType: null, data: "AQID" }]) {
        const handler = () => Effect.succeed(value)
        const Look = Tool.make("look", { ...options, toModelOutput: () => [part as never], handler })
        const model = ScriptedModel.make([calls(["1", "look"]), "Done.", "Still here."])
        const { post } = chatIn(Log.memory(), { tools: [Look] }, model)
        const { modelOutput } = resultsOf(yield* post("go"))["1"]!
        assert.containSubset(modelOutput, [{ type: "text", text: notShown("it returned a malformed part") }])
        assert.strictEqual(textOf(yield* post("and now?")), "Still here.")
      }
    })
  )

  it.effect("keeps the value from the model if it returns nothing", () =>
    Effect.gen(function* () {
      const toModelOutput = () => undefined as never
      const tools = [Tool.make("look", { ...options, toModelOutput, handler: () => Effect.succeed(value) })]
      const model = ScriptedModel.layer([calls(["1", "look"]), "Done."])
      const { modelOutput } = resultsOf(yield* Effect.provide(Agent.run({ prompt: "go", tools }), model))["1"]!
      assert.containSubset(modelOutput, [{ type: "text", text: notShown("it returned nothing") }])
    })
  )

  it.effect("keeps the value out of a plan's result if it throws", () =>
    Effect.gen(function* () {
      const broken = () => assert.fail("broken")
      const tools = [Tool.make("look", { ...options, toModelOutput: broken, handler: () => Effect.succeed(value) })]
      const model = ScriptedModel.layer([calls(["1", "fanout", { toolscope: 1, plan: { call: "look" } }]), "Done."])
      const { result } = resultsOf(yield* Effect.provide(Agent.run({ prompt: "go", tools }), model))["1"]!
      assert.containSubset(result.calls, [{ value: notShown("AssertionError: broken") }])
    })
  )

  it("is kept when tools become a toolkit of effect/ai", () => {
    const { toolkit } = AiTools.toToolkit([kinds["an Effect"]])
    assert.containSubset(toolkit.tools.look.toModelOutput?.(value), [{ type: "text", text: "20 degrees" }])
  })
})

it.effect("the model does not read secrets", () =>
  Effect.gen(function* () {
    const Login = Tool.make("look", {
      success: Schema.Struct({ user: Schema.String, token: Schema.RedactedFromValue(Schema.String) }),
      contract: Contract.readOnly,
      handler: () => Effect.succeed({ user: "ada", token: Redacted.make("s3cret") })
    })
    assert.deepStrictEqual((yield* read(Login)).result, { user: "ada", token: "<redacted>" })
  })
)
