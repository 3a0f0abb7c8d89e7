/**
 * `AiSdkModel` with the real provider packages of the AI SDK, against local servers that enforce the rules of each API.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Contract, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Tool as AiTool, LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { scaled } from "../../../../../scripts/vitest/effort.ts"
import { anthropic, blocks, end, start } from "../../providers/apis/anthropic.ts"
import { type Api, type Reply, serveApi, signature, usage } from "../../providers/apis/api.ts"
import { google } from "../../providers/apis/google.ts"
import { openai } from "../../providers/apis/openai.ts"
import { converse } from "../../providers/conversations.ts"
import { forbiddenText } from "../../providers/providerRules.ts"

const providerOptions = { openai: { store: false } }

/** A server that gives these replies in order, and fails a request that breaks a rule. */
const scripted = (api: Api, replies: ReadonlyArray<Reply>, options: AiSdkModel.Options = {}) =>
  Effect.gen(function* () {
    const requests: Array<any> = []
    const url = yield* serveApi(api, (request) => {
      const [fault] = api.faultsOf(request)
      if (fault !== undefined) return { status: 400, message: fault }
      return replies[requests.push(request) - 1] ?? replies.at(-1)!
    })
    return { requests, model: AiSdkModel.layer(api.model(url), { providerOptions, ...options }) }
  })

const looked: Array<unknown> = []
const Look = Tool.make("users.look", {
  parameters: Schema.Struct({ at: Schema.Unknown }),
  contract: Contract.readOnly,
  toModelOutput: () => [{ type: "file", mediaType: "image/png", data: "UkVTVUxU" }],
  handler: ({ at }) => Effect.sync(() => looked.push(at))
})
const look = (at = '"Ada"') => ({ id: "c1", name: "users_look", arguments: `{"at":${at}}` })

const filter = (request: unknown) =>
  JSON.stringify(request).includes(forbiddenText)
    ? { status: 400, message: "flagged by the content filter" }
    : undefined

for (const [index, [name, api]] of Object.entries({ anthropic, openai, google }).entries())
  describe(`through @ai-sdk/${name}`, () => {
    it.live("each odd conversation can continue, and no call of a failed answer runs", () =>
      Effect.forEach(
        Array.from({ length: scaled(20) }, (_, i) => index * 20 + i + 1),
        (seed) =>
          converse(seed, {
            ...api,
            ownRules: [filter],
            start: (answer) =>
              Effect.map(serveApi(api, answer), (url) => AiSdkModel.layer(api.model(url), { providerOptions }))
          }),
        { discard: true }
      )
    )

    it.live("signed thinking and files return from the log, and cached tokens are charged as such", () =>
      Effect.gen(function* () {
        const { model, requests } = yield* scripted(api, [{ reasoning: "Hm.", calls: [look()] }, { text: "Seen." }])
        const log = yield* SqliteLog.make(":memory:")
        const charged: Array<unknown> = []
        const charge = (usage: object) => ({ tokens: charged.push(usage) })
        const agent = Agent.run({ chat: true, tools: [Look], model: { charge } })
        const pdf = { type: "file", mediaType: "application/pdf", data: new TextEncoder().encode("%PDF-1") } as const
        for (const message of [[pdf], "Thanks"]) {
          yield* Agent.send(log, "chat", message)
          const last = yield* Effect.provide(Session.run(agent, { id: "chat", log }), model)
          assert.deepInclude(last, { _tag: "Answered", text: "Seen." })
        }
        assert.lengthOf(requests, 3)
        for (const part of [signature, "Hm.", "JVBERi0x", "UkVTVUxU"]) assert.include(JSON.stringify(requests[2]), part)
        assert.deepStrictEqual(charged[0], {
          inputTokens: usage.input,
          outputTokens: usage.output,
          cacheReadTokens: usage.cached
        })
      })
    )

    it.live("streams reasoning, text and the arguments of a call", () =>
      Effect.gen(function* () {
        const { model } = yield* scripted(api, [{ reasoning: "Hm.", text: "Wait.", calls: [look()] }])
        const tools = { users_look: AiTool.make("users_look", { parameters: Schema.Struct({ at: Schema.String }) }) }
        const parts = LanguageModel.streamText({
          prompt: "Go",
          toolkit: { tools },
          disableToolCallResolution: true
        } as never)
        const all = yield* Effect.provide(Stream.runCollect(parts as Stream.Stream<any>), model)
        const textOf = (kind: string) =>
          all.flatMap(({ delta, type }) => (type === `${kind}-delta` ? delta : [])).join("")
        assert.deepStrictEqual(["reasoning", "text", "tool-params"].map(textOf), ["Hm.", "Wait.", '{"at":"Ada"}'])
      })
    )

    it.live("a long integer arrives whole, or its call does not run", () =>
      Effect.gen(function* () {
        const { model } = yield* scripted(api, [{ calls: [look("9007199254740993")] }, { text: "Done." }])
        looked.length = 0
        yield* Effect.provide(Agent.run({ prompt: "Go", tools: [Look] }), model)
        assert.deepStrictEqual(looked.map(String), api === google ? [] : ["9007199254740993"])
      })
    )

    it.live("an error has the provider's words, and its Retry-After", () =>
      Effect.gen(function* () {
        const { model, requests } = yield* scripted(api, [
          { status: 503 },
          { status: 429, headers: { "retry-after": "3600", "set-cookie": "secret" } }
        ])
        const limited = yield* Effect.provide(Agent.run({ prompt: "Go", tools: [] }), model)
        assert.match(limited._tag === "ModelFailed" ? limited.error.message : "", /Retry after 1h/)
        assert.notInclude(JSON.stringify(limited), "secret")
        assert.lengthOf(requests, 2)
        for (const reply of [
          { status: 400, message: "no such model" },
          { error: { code: 400, message: "no such model" } }
        ]) {
          const { model } = yield* scripted(api, [reply])
          const refused = yield* Effect.provide(Agent.run({ prompt: "Go", tools: [], model: { retries: 0 } }), model)
          assert.include(refused._tag === "ModelFailed" ? refused.error.message : refused._tag, "no such model")
        }
      })
    )

    it.live("a stop closes the connection", () =>
      Effect.gen(function* () {
        let hangs = () => {}
        const closed = new Promise<void>((resolve) => (hangs = resolve))
        const { model } = yield* scripted(api, [{ events: api.eventsOf({ text: "One" }), hangs }])
        const first = Agent.stream({ prompt: "Count", tools: [] }).pipe(Stream.takeUntil(({ _tag }) => _tag === "Text"))
        const events = yield* Effect.provide(Stream.runCollect(first), model)
        assert.deepInclude(events.at(-1), { _tag: "Text", delta: "One" })
        yield* Effect.promise(() => closed)
      })
    )

    it.live("answers without an agent too", () =>
      Effect.gen(function* () {
        const { model } = yield* scripted(api, [{ reasoning: "Hm.", text: '{"n":3}' }])
        const asked = LanguageModel.generateObject({ prompt: "Count", schema: Schema.Struct({ n: Schema.Int }) })
        const { reasoningText, value } = yield* Effect.provide(asked, model)
        assert.deepStrictEqual([reasoningText, value], ["Hm.", { n: 3 }])
      })
    )
  })

const { tools } = createAnthropic({ baseURL: "http://127.0.0.1", apiKey: "key" })

it.live("a tool that the provider runs returns to it whole, across a pause and from the log", () =>
  Effect.gen(function* () {
    const found = {
      type: "web_search_result",
      url: "https://example.com/",
      title: "Tides",
      encrypted_content: "c2VhbGVk"
    }
    const search = blocks(
      [
        { type: "server_tool_use", id: "srvtoolu_1", name: "web_search", input: {} },
        { type: "input_json_delta", partial_json: '{"query":"tides"}' }
      ],
      [{ type: "web_search_tool_result", tool_use_id: "srvtoolu_1", content: [found] }]
    )
    const { model, requests } = yield* scripted(
      anthropic,
      [{ events: [start, ...search, ...end("pause_turn")] }, { text: "At six." }],
      { tools: { web_search: tools.webSearch_20250305({ maxUses: 2 }) } }
    )
    const log = yield* SqliteLog.make(":memory:")
    for (const text of ["Tides?", "Thanks"]) {
      yield* Agent.send(log, "chat", text)
      const last = yield* Effect.provide(Session.run(Agent.run({ chat: true, tools: [] }), { id: "chat", log }), model)
      assert.deepInclude(last, { _tag: "Answered", text: "At six." })
    }
    assert.deepInclude(requests[0].tools[0], { type: "web_search_20250305", max_uses: 2 })
    const [call, result] = requests[2].messages[1].content
    assert.deepInclude(call, { type: "server_tool_use", input: { query: "tides" } })
    assert.deepInclude(result.content[0], found)
  })
)

it.live("settings and cache control reach the provider, from the layer and from a message", () =>
  Effect.gen(function* () {
    const cached = { anthropic: { cacheControl: { type: "ephemeral" } } }
    const { model, requests } = yield* scripted(anthropic, [{ text: "Hi." }], {
      maxOutputTokens: 99,
      providerOptions: cached
    })
    const prompt = [
      { role: "system", content: "Be brief.", options: cached },
      { role: "user", content: "Hello" },
      { role: "system", content: "The user is Ada." }
    ] as const
    assert.strictEqual((yield* Effect.provide(Agent.run({ prompt, tools: [] }), model))._tag, "Answered")
    assert.deepInclude(requests[0], { max_tokens: 99, cache_control: { type: "ephemeral" } })
    assert.deepStrictEqual(requests[0].system[0].cache_control, { type: "ephemeral" })
  })
)

it.live("the closing answer forbids calls, and declares the same tools", () =>
  Effect.gen(function* () {
    const { model, requests } = yield* scripted(openai, [{ calls: [look()] }, { text: "Seen." }])
    const last = yield* Effect.provide(
      Agent.run({ prompt: "Go", tools: [Look], maxTurns: 1, closingAnswer: true }),
      model
    )
    assert.deepInclude(last, { _tag: "Answered", text: "Seen." })
    assert.deepInclude(requests[1], { tool_choice: "none", tools: requests[0].tools })
  })
)

it("refuses what is no model, an older model, and a tool that the provider does not run", () => {
  const model = anthropic.model("http://127.0.0.1")
  assert.throws(() => AiSdkModel.layer("anthropic/claude" as never), /model must be a model, such as/)
  assert.throws(() => AiSdkModel.layer({ specificationVersion: "v2", doStream: () => {} } as never), /v2, not v4/)
  assert.throws(
    () => AiSdkModel.layer(model, { tools: { bash: tools.bash_20250124({}) } }),
    /does not run the tool "bash"/
  )
})
