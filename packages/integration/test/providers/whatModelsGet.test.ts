/**
 * A model gets the descriptions, limits and files that the user has written, or the user hears why not.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Tool } from "@toolscope/core"
import { tool } from "ai"
import { Effect, ExecutionPlan, Schema as S, Stream } from "effect"
import { Tool as AiTool, LanguageModel, Prompt, Toolkit } from "effect/ai"
import * as z from "zod"
import { calling, endpoint, providers, refusal, relayedRefusal, run, says } from "./endpoints.ts"

const Refund = S.Struct({
  amount: S.Number.annotate({ description: "in cents" }),
  due: S.DateFromString.annotate({ description: "in UTC" })
})
const written = '{"amount":8,"due":"2027-01-02T00:00:00.000Z"}'
const decoded = { amount: 8, due: new Date("2027-01-02") }
const described = /in cents.*in UTC/

const Total = S.Struct({ total: S.Int })
const strictReader = Agent.make("reader", { output: Total, strictOutput: true })

const file = { type: "file", mediaType: "image/png", data: new Uint8Array([137, 80, 78, 71]) } as const
const scan = Prompt.make([{ role: "user", content: [{ type: "text", text: "Read it" }, file] }])
const hasScan = (request: object) => JSON.stringify(request).includes("image_url")
const blind = () =>
  endpoint((request) => (hasScan(request) ? refusal("This model does not support image input") : says("null")))
const readScan = (more: object) =>
  Agent.make("reader", { input: Prompt.Prompt, output: S.NullOr(Total), ...more }).run(scan)

describe.each(providers)("over %s", (provider) => {
  it.each([false, true])(
    "an agent's tools and output have their descriptions (strictOutput: %s)",
    async (strictOutput) => {
      const { layers, requests } = endpoint(() => says(written))
      const tools = [
        Tool.make("refund", { parameters: Refund, contract: Contract.readOnly, handler: () => Effect.void })
      ]
      const { value } = await run(
        Agent.make("clerk", { tools, output: Refund, strictOutput }).run("Go"),
        layers[provider]
      )
      assert.deepStrictEqual(value, decoded)
      for (const part of ["tools", "messages"]) assert.match(JSON.stringify(requests[0][part]), described)
    }
  )

  it("the tools and objects of a loop under runCalls have them too, and are decoded as before", async () => {
    const call = { index: 0, id: "a", type: "function", function: { name: "refund", arguments: written } }
    const { layers, requests } = endpoint(({ tools }) => (tools ? { message: { tool_calls: [call] } } : says(written)))
    const seen: Array<unknown> = []
    const toolkit = Toolkit.make(
      AiTool.make("refund", { parameters: Refund }).annotate(AiTools.Contract, Contract.readOnly)
    )
    const loop = Effect.all([
      LanguageModel.generateText({ prompt: "Go", toolkit }),
      Stream.runDrain(LanguageModel.streamText({ prompt: "Go", toolkit })),
      Effect.map(LanguageModel.generateObject({ prompt: "Go", schema: Refund }), ({ value }) => seen.push(value))
    ]).pipe(
      AiTools.runCalls(),
      Effect.provide(toolkit.toLayer({ refund: (params) => Effect.sync(() => void seen.push(params)) }))
    )
    assert.isUndefined((await run(loop, layers[provider])).error)
    assert.deepStrictEqual(seen, [decoded, decoded, decoded])
    for (const request of requests) assert.match(JSON.stringify(request), described)
  })

  it.each([
    ["The compiled grammar is too large, which would cause performance issues.", 400],
    ["invalid JSON schema in format", 500]
  ])("after %j, a batch asks without the schema, and one warning quotes that", async (words, status) => {
    const { layers, requests } = endpoint((request) =>
      request.response_format ? refusal(words, status) : says('{"total":4}')
    )
    const { value, warnings } = await run(Effect.forEach(["a", "b"], strictReader.run), layers[provider])
    assert.deepStrictEqual([value, requests.length, warnings.length], [[{ total: 4 }, { total: 4 }], 4, 1])
    assert.isTrue(warnings[0]!.endsWith(`said: ${words}`), warnings[0])
  })

  it.each([
    ["Anthropic", () => refusal("Your credit balance is too low to access the Anthropic API.")],
    [
      "Anthropic behind OpenRouter",
      () => relayedRefusal("Your credit balance is too low to access the Anthropic API.")
    ],
    ["OpenRouter", () => refusal("Insufficient credits", 402)]
  ])("an empty account at %s is an exhausted quota, and blames nothing else", async (_, reply) => {
    const { layers, requests } = endpoint(reply)
    const { error, warnings } = await run(strictReader.run("Tea"), layers[provider])
    assert.deepStrictEqual([error.reason.error.reason._tag, requests.length, warnings], ["QuotaExhaustedError", 1, []])
    assert.match(error.reason.error.message, /balance is too low|Insufficient credits/)
  })

  it("a model sees a pattern whose RegExp lacks the flag u, also in the application's own loop", async () => {
    const parameters = S.Struct({
      order: S.String.check(S.isPattern(/^A-[1-9]+$/)).annotate({ description: "the order" }),
      room: S.optionalKey(S.String.check(S.isPattern(/^R-[a-z]+$/i))),
      desk: S.String.check(S.isPattern(/^D-[0-9]+$/).and(S.isMinLength(3))),
      code: S.String.check(S.isPattern(/^C-[0-9]+$/)).pipe(S.decodeTo(S.Trim))
    })
    const { layers, requests } = endpoint(() => says("Done."))
    const tools = [Tool.make("look", { parameters, contract: Contract.readOnly, handler: () => Effect.void })]
    const toolkit = Toolkit.make(AiTool.make("look", { parameters }).annotate(AiTools.Contract, Contract.readOnly))
    const ownLoop = LanguageModel.generateText({ prompt: "Go", toolkit }).pipe(
      AiTools.runCalls(),
      Effect.provide(toolkit.toLayer({ look: () => Effect.void }))
    )
    await run(Effect.andThen(Agent.make("clerk", { tools }).run("Go"), ownLoop), layers[provider])
    assert.lengthOf(requests, 2)
    for (const { tools } of requests)
      for (const text of ["the order", "A-[1-9]", "R-[a-z]", "C-[0-9]", "D-[0-9]"])
        assert.include(JSON.stringify(tools[0]), text)
  })

  it("a refused scan fails its run, although a second message follows it", async () => {
    const Reader = Agent.make("reader", { input: Prompt.Prompt, output: S.NullOr(Total) })
    const { error } = await run(Reader.run(Prompt.concat(scan, "What is the total?")), blind().layers[provider])
    assert.match(error.message, /does not support image input/)
  })

  it("a refusal that only quotes a user's words about money is no empty account", async () => {
    const { layers } = endpoint((request) =>
      hasScan(request) ? refusal('Invalid input: "Why insufficient balance?"') : says("null")
    )
    assert.isNull((await run(readScan({ requireFiles: false }), layers[provider])).value)
  })

  it.each([
    "response_format json_schema is not supported with image inputs",
    "This model does not support structured outputs with image input"
  ])("after %j, the scan stays and the schema goes", async (words) => {
    const { layers, requests } = endpoint((request) =>
      hasScan(request) && request.response_format ? refusal(words) : says(hasScan(request) ? '{"total":4}' : "null")
    )
    const { value } = await run(readScan({ strictOutput: true }), layers[provider])
    assert.deepStrictEqual([value, requests.length], [{ total: 4 }, 2])
  })

  it("with requireFiles: false, the model answers without a refused scan, and nothing blames strictOutput", async () => {
    const { value, warnings } = await run(
      readScan({ strictOutput: true, requireFiles: false }),
      blind().layers[provider]
    )
    assert.deepStrictEqual([value, warnings], [null, []])
  })

  it("by default, the model fails, and the next one sees the scan", async () => {
    const [first, second] = [blind(), endpoint((request) => says(hasScan(request) ? '{"total":4}' : "null"))]
    const alone = await run(readScan({}), first.layers[provider])
    assert.deepStrictEqual([alone.error.reason._tag, first.requests.length], ["ModelFailed", 1])
    assert.match(alone.error.message, /does not support image input.*requireFiles: false/s)
    const plan = ExecutionPlan.make({ provide: first.layers[provider] }, { provide: second.layers[provider] })
    assert.deepStrictEqual(await run(readScan({}), Agent.fallback(plan)), {
      value: { total: 4 },
      warnings: []
    })
  })
})

it("requireFiles sends a file that an earlier answer has left out", async () => {
  const { value } = await run(Agent.run({ prompt: scan, tools: [], requireFiles: false }), blind().layers.compat)
  const seeing = endpoint(() => says("Now I see."))
  const prompt = Prompt.concat(value.history, "Again")
  for (const requireFiles of [false, true])
    await run(Agent.run({ prompt, tools: [], requireFiles }), seeing.layers.compat)
  assert.deepStrictEqual(seeing.requests.map(hasScan), [false, true])
})

it("a file that was left out is sent again if the user attaches it again", async () => {
  const { value } = await run(Agent.run({ prompt: scan, tools: [], requireFiles: false }), blind().layers.compat)
  const again = await run(Agent.run({ prompt: Prompt.concat(value.history, scan), tools: [] }), blind().layers.compat)
  assert.strictEqual(again.value._tag, "ModelFailed")
})

it("a complaint about the output does not make the user's file an earlier one", async () => {
  const { layers } = endpoint((request) => {
    if (!hasScan(request)) return says("null")
    return JSON.stringify(request).includes("no JSON") ? refusal("does not support image input") : says("no JSON")
  })
  assert.strictEqual((await run(readScan({}), layers.compat)).error?.reason._tag, "ModelFailed")
})

it("a refusal that no file explains warns of nothing", async () => {
  const { error, warnings } = await run(
    readScan({ strictOutput: true }),
    endpoint(() => refusal("no such model")).layers.compat
  )
  assert.deepStrictEqual([error.reason._tag, warnings], ["ModelFailed", []])
})

it("createChats takes requireFiles", async () => {
  const [first, second] = [blind(), endpoint(() => says("A scan."))]
  const model = [first.sdkModel, second.sdkModel]
  const chats = await createChats({ model, log: ":memory:", requireFiles: true, prompt: scan })
  const { text } = await chats.send("7", "Well?", { owner: "ada", id: "first" }).finally(() => chats.close())
  assert.deepStrictEqual([text, first.requests.length, second.requests.map(hasScan)], ["A scan.", 1, [true]])
})

it.each([
  [
    "a refused file",
    "The model cannot read a file.",
    [{ type: "file", mediaType: "image/png", url: "data:image/png;base64,iVBORw==" }]
  ],
  ["results that are too long", "The results are too long", [{ type: "text", text: "List them" }]]
])("a page gets a sentence for %s, and an answer to its next message", async (_, sentence, parts) => {
  const { sdkModel } = endpoint((request) => {
    if (hasScan(request)) return refusal("This model does not support image input")
    if (JSON.stringify(request).includes("invoice")) return refusal("the prompt is too long")
    return JSON.stringify(request.messages.at(-1)).includes("Hello") ? says("Hello!") : calling(["list", {}])
  })
  const list = tool({ inputSchema: z.object({}), execute: () => "invoice ".repeat(300) })
  await using chats = await createChats({
    model: sdkModel,
    tools: { list },
    log: ":memory:",
    user: () => ({ id: "ada" })
  })
  const post = async (id: string, parts: ReadonlyArray<object>) => {
    const body = JSON.stringify({ id: "7", trigger: "submit-message", messages: [{ id, role: "user", parts }] })
    const request = new Request("http://localhost/api/chat", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body
    })
    return (await chats.fetch(request)).text()
  }
  assert.include(await post("a", parts), sentence)
  assert.include(await post("b", [{ type: "text", text: "Hello" }]), "Hello!")
})

it("an application's own error about credits keeps its kind and its words", async () => {
  const prepareStep = () => Promise.reject(new Error("Insufficient credits: buy more"))
  await using chats = await createChats({ model: endpoint(() => says("No.")).sdkModel, log: ":memory:", prepareStep })
  await expect(chats.send("7", "Well?", { owner: "ada", id: "first" })).rejects.toThrow(/Invalid request.*buy more/)
})

it("a loop under runCalls keeps the schema of a JSON text beside a described number", async () => {
  const { layers, requests } = endpoint(() => says("Done."))
  const parameters = S.Struct({ ...Refund.fields, filter: S.fromJsonString(Total) })
  const toolkit = Toolkit.make(AiTool.make("refund", { parameters }).annotate(AiTools.Contract, Contract.readOnly))
  const loop = LanguageModel.generateText({ prompt: "Go", toolkit }).pipe(
    AiTools.runCalls(),
    Effect.provide(toolkit.toLayer({ refund: () => Effect.void }))
  )
  await run(loop, layers.sdk)
  assert.match(JSON.stringify(requests[0].tools), /in cents.*contentSchema/)
})

const Table = S.Record(S.String, S.Record(S.String, S.Int))

it.each([
  ['{"value":{}}', {}],
  ['{"value":{"value":{}}}', { value: {} }],
  ['{"value":{"a":1}}', { value: { a: 1 } }]
])("an agent, which has asked for the wrapper, reads %s as %j", async (text, expected) => {
  const reader = Agent.make("reader", { output: Table, strictOutput: true })
  assert.deepStrictEqual((await run(reader.run("Go"), ScriptedModel.layer([text]))).value, expected)
})

describe("a server behind createOpenAI({ baseURL })", () => {
  const generate = async (schema: S.Codec<any, any>, text: string) => {
    const { layers, requests } = endpoint(() => says(text))
    const { value } = await run(LanguageModel.generateObject({ prompt: "Go", schema }), layers.sdk)
    return { value: value?.value, sent: JSON.stringify(requests[0].response_format) }
  }
  const description = "A title"

  it.each([
    [S.String.check(S.isMaxLength(20)).annotate({ description }), /A title.*at most 20/],
    [S.String.check(S.isMaxLength(20)).annotate({ description }).check(S.isMinLength(2)), /A title.*least 2.*most 20/],
    [S.Array(S.String).check(S.isUnique()).annotate({ description }), /A title.*unique/],
    [S.Date.annotate({ description }), /A title.*Date/]
  ])("reads the limits of a described field %#", async (title, expected) => {
    assert.match((await generate(S.Struct({ title }), "{}")).sent, expected)
  })

  const Reading = S.Union([S.Struct({ value: S.Int }), S.Struct({ error: S.String })])

  it.each([
    [Reading, '{"value":12}', { value: 12 }],
    [Reading, '{"value":{"value":12}}', { value: 12 }],
    [S.Record(S.String, S.Int), '{"value":12}', { value: 12 }],
    [Table, '{"value":{}}', { value: {} }],
    [S.NullOr(S.Struct({ a: S.optionalKey(S.Int) })), '{"value":{"a":"wrong"}}', undefined]
  ])("may answer in either form %#", async (schema, text, expected) => {
    assert.deepStrictEqual((await generate(schema, text)).value, expected)
  })
})

describe("under strictOutput, a misfit", () => {
  const Contact = S.Struct({ kind: S.Literals(["person"]), phone: S.optionalKey(S.String.check(S.isMinLength(3))) })
  const play = async (output: S.Codec<any, any>, text: string, strictOutput = true) => {
    const model = ScriptedModel.make(() => text)
    const { value } = await run(Agent.run({ prompt: "Go", tools: [], output, strictOutput, maxTurns: 3 }), model.layer)
    const notes = model.prompts().map(({ content }) => JSON.stringify(content.filter(({ role }) => role === "user")[1]))
    assert.strictEqual(notes[2], notes[1])
    return { read: notes[1]!, end: value }
  }

  it.each([
    [Contact, '{"kind":"Person","phone":null}', /kind/, /phone/],
    [Contact, '{"kind":"person","phone":"1"}', /phone/, /kind/],
    [S.Array(Contact), '{"value":[{"kind":"Person","phone":null}]}', /value.*kind/, /phone/],
    [S.Array(Contact), '[{"kind":"Person","phone":null}]', /value.*kind/, /phone/],
    [S.Record(S.String, S.Int), '{"value":[{"0":"tea","1":"two"}]}', /Expected number/, /Expected object/]
  ])("is explained by the schema that the model has read %#", async (output, text, named, spared) => {
    const { read } = await play(output, text)
    assert.match(read, named)
    assert.notMatch(read, spared)
  })

  it("keeps its words in the end and in the history, which a stored job may have passed to a call", async () => {
    const text = '{"kind":"Person","phone":null}'
    const [strict, plain] = [await play(Contact, text), await play(Contact, text, false)]
    assert.deepStrictEqual([strict.end.misfit, strict.end.history], [plain.end.misfit, plain.end.history])
    assert.include(plain.read, "phone")
  })
})
