/**
 * The strict form of an output, through real provider packages. Ajv judges whether each answer is one that the sent schema allows.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { Ajv2020 } from "ajv/dist/2020.js"
import { Effect, Layer, Schema as S } from "effect"
import { LanguageModel } from "effect/ai"
import * as FetchHttpClient from "effect/http/FetchHttpClient"

const url = "http://model.invalid"
const providers = {
  compat: (fetch: typeof globalThis.fetch) =>
    OpenAiLanguageModel.layer({ model: "m" }).pipe(
      Layer.provide(OpenAiClient.layer({ apiUrl: url })),
      Layer.provide(FetchHttpClient.layer),
      Layer.provide(Layer.succeed(FetchHttpClient.Fetch, fetch))
    ),
  sdk: (fetch: typeof globalThis.fetch) =>
    AiSdkModel.layer(createOpenAI({ baseURL: url, apiKey: "key", fetch }).chat("gpt-4o"))
}

/** `400` refuses a request. Returns the schema that each request had. */
const play = async (
  provider: typeof providers.sdk,
  run: Effect.Effect<unknown, unknown, any>,
  ...answers: Array<string | object | 400>
) => {
  const schemas: Array<any> = []
  const model = provider(async (_, init) => {
    const answer = answers[schemas.length]
    schemas.push(Object(await new Response(init!.body).json()).response_format?.json_schema?.schema)
    if (answer === 400) return Response.json({ error: { message: "not here" } }, { status: 400 })
    const choices = [
      { index: 0, delta: typeof answer === "string" ? { content: answer } : answer, finish_reason: "stop" }
    ]
    return new Response(`data: ${JSON.stringify({ id: "r", created: 1, model: "m", choices })}\n\ndata: [DONE]\n\n`)
  })
  const value = await Effect.runPromise(Effect.provide(run, [model, Log.layerMemory]) as Effect.Effect<unknown>)
  return { schemas, value, sent: schemas.map(Boolean) }
}

const assertStrict = (schema: any, text: string) => {
  assert.strictEqual(schema.type, "object")
  JSON.stringify(schema, (_, part) => {
    if (part?.type === "object")
      assert.deepStrictEqual([part.additionalProperties, part.required], [false, Object.keys(part.properties)])
    return part
  })
  assert.isTrue(new Ajv2020({ strict: false }).validate(schema, JSON.parse(text)))
}

class Total extends S.Class<Total>("Total")({ total: S.Int }) {}
const shapes: ReadonlyArray<readonly [string, S.Codec<any, any>, unknown]> = [
  ['{"total":4}', Total, new Total({ total: 4 })],
  ['{"value":null}', S.NullOr(Total), null],
  ['{"value":[1,2e20]}', S.Array(S.Finite), [1, 2e20]],
  [
    '{"a":null,"b":null,"c":null}',
    S.Struct({ a: S.optionalKey(S.Int), b: S.optional(S.Int), c: S.NullOr(S.Int) }),
    { c: null }
  ],
  ['{"value":[{"0":"tea","1":2}]}', S.Record(S.String, S.Int), { tea: 2 }],
  [
    '{"at":{"0":"2027-01-02","1":"7"}}',
    S.Struct({ at: S.Tuple([S.DateFromString, S.BigIntFromString]) }),
    { at: [new Date("2027-01-02"), 7n] }
  ]
]

const read = (output: S.Codec<any, any>, more: object = {}) =>
  Agent.make("reader", { output, strictOutput: true, ...more }).run("Go")

describe.each(Object.entries(providers))("strictOutput over %s", (_, provider) => {
  it.each(shapes)("reads %s, also in a replay without the option", async (text, output, expected) => {
    const jobs = [read(output), read(output, { strictOutput: false })].map((run) => Session.resumable("job")(run))
    const { schemas, sent, value } = await play(provider, Effect.all(jobs), text)
    assert.deepStrictEqual([value, sent], [[expected, expected], [true]])
    assertStrict(schemas[0], text)
  })

  it("sends no format while the model may need a call", async () => {
    const tools = [Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed(4) })]
    const call = { tool_calls: [{ index: 0, id: "a", type: "function", function: { name: "look", arguments: "{}" } }] }
    const played = await play(provider, read(S.Int, { tools }), "Let me look.", call, '{"value":"4"}', '{"value":4}')
    assert.deepInclude(played, { value: 4, sent: [false, false, false, true] })
  })

  it("asks without the format after a refusal, also inside runCalls", async () => {
    assert.deepInclude(await play(provider, AiTools.runCalls()(read(S.Int)), 400, '{"value":4}'), {
      value: 4,
      sent: [true, false]
    })
  })

  it.each([
    S.optionalKey(S.NullOr(S.String)),
    S.Unknown,
    S.Json,
    S.Any,
    S.Union([S.Null, S.Array(S.Int), S.Record(S.String, S.Int)])
  ])("sends no format that would change a meaning (%#)", async (phone) => {
    assert.deepInclude(await play(provider, read(S.Struct({ phone })), '{"phone":null}'), {
      value: { phone: null },
      sent: [false]
    })
  })
})

it.effect("strictOutput reads a format that comes back as a call", () =>
  Effect.gen(function* () {
    const model = ScriptedModel.layer([[{ call: "toolscope_output", params: { value: 4 } }]])
    assert.strictEqual(yield* Effect.provide(read(S.Int), model), 4)
  })
)

it.each(shapes)("generateObject over OpenAI's package of the AI SDK reads %s", async (text, schema, expected) => {
  const run = Effect.map(LanguageModel.generateObject({ prompt: "Go", schema }), ({ value }) => value)
  const { schemas, value } = await play(providers.sdk, run, text)
  assert.deepStrictEqual(value, expected)
  assertStrict(schemas[0], text)
})
