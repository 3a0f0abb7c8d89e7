/**
 * A description changes no schema's shape, in any form that a provider gets. Providers limit the unions of a strict schema.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as StrictSchema from "@toolscope/core/internal/shared/strictSchema"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import { Effect, Schema as S } from "effect"
import { Tool as AiTool, LanguageModel, Toolkit } from "effect/ai"
import { endpoint, run, says } from "./endpoints.ts"

type Any = S.Codec<any, any>

const description = "in cents"
const Filter = S.Struct({ status: S.Literals(["open", "paid"]) })

const values: Record<string, Any> = {
  "a number": S.Number,
  "a positive number": S.Number.check(S.isGreaterThan(0)),
  "a date": S.Date,
  "a bigint": S.BigInt,
  "a bit": S.BooleanFromBit,
  "a JSON text": S.fromJsonString(Filter),
  "an Option": S.Option(S.Int),
  "a number or a flag": S.Union([S.Number, S.Boolean]).pipe(S.decodeTo(S.Union([S.Number, S.Boolean])))
}

const placesOf = (value: Any): Any => {
  const Named = S.Struct({ value }).annotate({ identifier: "Named" })
  return S.Struct({
    plain: value,
    optionalKey: S.optionalKey(value),
    optional: S.optional(value),
    nullable: S.NullOr(value),
    defaultKey: value.pipe(S.withDecodingDefaultKey(Effect.succeed(0))),
    option: S.OptionFromOptionalKey(value),
    union: S.Union([value, S.String]),
    besideLiteral: S.Union([value, S.Literal(7)]),
    nested: S.Union([S.NullOr(value), S.Boolean]),
    optionalUnion: S.optionalKey(S.Union([value, S.Boolean])),
    list: S.Array(value),
    named: Named,
    optionalNamed: S.optionalKey(Named)
  })
}

const toolOf = (parameters: Any) =>
  Tool.make("pay", { parameters, contract: Contract.readOnly, handler: () => Effect.void })

const sentBy = async (effect: Effect.Effect<unknown, unknown, any>) => {
  const { layers, requests } = endpoint(() => says("{}"))
  await run(effect, layers.compat)
  return requests[0]
}

const forms: Record<string, (schema: Any) => Promise<any>> = {
  "a tool": async (schema) => parametersJsonSchemaOf(toolOf(schema)),
  "a strict tool": async (schema) => StrictSchema.make([toolOf(schema)]).parameters("pay"),
  strictOutput: async (output) => {
    const agent = Agent.run({ prompt: "Go", tools: [], output, strictOutput: true, maxTurns: 1 })
    return (await sentBy(agent)).response_format.json_schema.schema
  },
  runCalls: async (parameters) => {
    const toolkit = Toolkit.make(AiTool.make("pay", { parameters }).annotate(AiTools.Contract, Contract.readOnly))
    const loop = AiTools.runCalls()(LanguageModel.generateText({ prompt: "Go", toolkit }))
    const { tools } = await sentBy(Effect.provide(loop, toolkit.toLayer({ pay: () => Effect.void })))
    return tools[0].function.parameters
  }
}

const shapeOf = (json: unknown) =>
  JSON.parse(JSON.stringify(json ?? null, (key, value) => (key === "description" ? undefined : value)))

describe.each(Object.entries(forms))("in %s", (_, schemaOf) => {
  it("a named number gains no union", async () => {
    const Amount = S.Number.annotate({ identifier: "Amount" })
    const around = (amount: Any) => schemaOf(S.Struct({ a: amount, b: S.NullOr(amount), c: S.optional(amount) }))
    const [described, plain] = [await around(Amount.annotate({ description })), await around(Amount)]
    assert.isAtMost(JSON.stringify(described).split("anyOf").length, JSON.stringify(plain).split("anyOf").length)
  })

  it.each(Object.entries(values))("%s keeps its shape, and has its description in every place", async (_, value) => {
    const described = await schemaOf(placesOf(value.annotate({ description })))
    assert.deepStrictEqual(shapeOf(described), shapeOf(await schemaOf(placesOf(value))))
    for (const [place, json] of Object.entries(described.properties))
      assert.include(JSON.stringify(/named/i.test(place) ? described.$defs : json), description, place)
  })
})
