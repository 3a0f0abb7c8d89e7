/**
 * A run that resends its prompt to Claude without caching gets one warning, whose advice works on its route.
 */
import { createAmazonBedrock } from "@ai-sdk/amazon-bedrock"
import { createAnthropic } from "@ai-sdk/anthropic"
import { createOpenAI } from "@ai-sdk/openai"
import { createOpenAICompatible } from "@ai-sdk/openai-compatible"
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { OpenRouterClient, OpenRouterLanguageModel } from "@effect/ai-openrouter"
import { assert, beforeEach, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel, AiTools } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { type ChatsOptions, createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import {
  createGateway,
  isStepCount,
  jsonSchema,
  type LanguageModel as SdkModel,
  type LanguageModelMiddleware,
  streamText,
  tool,
  wrapLanguageModel
} from "ai"
import { Effect, Layer, Stream } from "effect"
import { Tool as AiTool, LanguageModel, Prompt, Toolkit } from "effect/ai"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import { onTestFinished, vi } from "vitest"
import { forgetWarnings } from "../../../core/src/internal/data/mistakes.ts"
import { bedrockResponse } from "./apis/bedrock.ts"
import { claude, type Script } from "./claude.ts"
import { calling, endpoint, eventStream, run, says } from "./endpoints.ts"

const modelId = "claude-sonnet-5-5"
const ephemeral = { type: "ephemeral" } as const
const providerOptions = { anthropic: { cacheControl: ephemeral } }

/** Three requests, of which the last two resend 60,000 tokens. */
const costly: Script = { requests: 3, inputTokens: 30_000 }

const unreported: Script = { ...costly, cachedTokens: "unreported" }

const look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("nothing") })
const clerk = Agent.make("clerk", { tools: [look], maxTurns: 30 }).run("Look")
const sdkTools = { look: tool({ inputSchema: jsonSchema({ type: "object" }), execute: () => "nothing" }) }

const isAboutCache = (warning: string): boolean => warning.includes("none was cached")

const warningsOf = async (program: Effect.Effect<any, any, any>, model: Layer.Layer<any>) => {
  const { error, warnings } = await run(program, model)
  assert.isUndefined(error)
  return warnings.filter(isAboutCache)
}

/** Returns a function that lists the warnings of the default logger. */
const watchConsole = () => {
  const printed = vi.spyOn(console, "error").mockImplementation(() => {})
  onTestFinished(() => printed.mockRestore())
  return () => printed.mock.calls.map((line) => line.join(" ")).filter(isAboutCache)
}

beforeEach(forgetWarnings)

describe("an agent on a model of the AI SDK", () => {
  it("warns once, and names the option", async () => {
    const { model } = claude({ ...costly, requests: 5 })
    const warnings = await warningsOf(Effect.andThen(clerk, clerk), AiSdkModel.layer(model))
    assert.lengthOf(warnings, 1)
    assert.include(warnings[0], 'pass providerOptions: { anthropic: { cacheControl: { type: "ephemeral" } } }')
  })

  it("warns of an unmarked body, even if the host reports no cache", async () => {
    assert.lengthOf(await warningsOf(clerk, AiSdkModel.layer(claude(unreported).model)), 1)
  })

  it("adds up short prompts", async () => {
    const { model } = claude({ requests: 15, inputTokens: 4_000 })
    assert.lengthOf(await warningsOf(clerk, AiSdkModel.layer(model)), 1)
  })

  it.each<[string, Script]>([
    ["exactly 50,000 resent tokens", { requests: 3, inputTokens: 25_000 }],
    ["one large request", { requests: 1, inputTokens: 190_000 }],
    ["a prompt that a gateway has cached", { ...costly, cachedTokens: 20_000 }],
    ["another model behind Anthropic's API", { ...costly, modelId: "other" }]
  ])("does not warn of %s", async (_, script) => {
    assert.isEmpty(await warningsOf(clerk, AiSdkModel.layer(claude(script).model)))
  })

  it("does not add up separate runs", async () => {
    const { model } = claude({ requests: 2, inputTokens: 30_000 })
    assert.isEmpty(await warningsOf(Effect.all([clerk, clerk, clerk]), AiSdkModel.layer(model)))
  })

  it("does not warn of a marked prompt, even if nothing was cached", async () => {
    const { bodies, model } = claude(costly)
    assert.isEmpty(await warningsOf(clerk, AiSdkModel.layer(model, { providerOptions })))
    assert.deepStrictEqual(bodies[0].cache_control, ephemeral)
    const prompt = Prompt.make([{ role: "user", content: "Look", options: providerOptions }])
    assert.isEmpty(await warningsOf(Agent.run({ prompt, tools: [look] }), AiSdkModel.layer(claude(costly).model)))
  })

  it("adds no mark itself", async () => {
    const { bodies, model } = claude(costly)
    await warningsOf(clerk, AiSdkModel.layer(model))
    assert.notInclude(JSON.stringify(bodies), "cache_control")
  })

  it("does not warn in a replay", async () => {
    const { bodies, model } = claude(costly)
    const log = Layer.succeedContext(await Effect.runPromise(Effect.scoped(Layer.build(Log.layerMemory))))
    const job = clerk.pipe(Session.resumable("7"))
    const services = Layer.merge(AiSdkModel.layer(model), log)
    assert.lengthOf(await warningsOf(job, services), 1)
    assert.isEmpty(await warningsOf(job, services))
    assert.lengthOf(bodies, 3)
  })
})

describe("Claude on another host", () => {
  const markingLastMessage = (options: object): LanguageModelMiddleware => ({
    transformParams: async ({ params }) => ({
      ...params,
      prompt: params.prompt.with(-1, { ...params.prompt.at(-1)!, providerOptions: options as never })
    })
  })
  const bedrock = () => {
    let count = 0
    const fetch = async () => bedrockResponse(++count < 3 ? { id: `c${count}`, name: "look" } : "Done.", 30_000)
    return createAmazonBedrock({ region: "us-east-1", apiKey: "key", fetch })(`us.anthropic.${modelId}`)
  }

  it("Bedrock drops Anthropic's option, so the warning names its own", async () => {
    const [warning] = await warningsOf(clerk, AiSdkModel.layer(bedrock(), { providerOptions }))
    assert.include(
      warning,
      'last message of each request providerOptions: { bedrock: { cachePoint: { type: "default" } } }'
    )
    const middleware = markingLastMessage({ bedrock: { cachePoint: { type: "default" } } })
    assert.isEmpty(await warningsOf(clerk, AiSdkModel.layer(wrapLanguageModel({ model: bedrock(), middleware }))))
  })

  it("Vertex gets Anthropic's mark on the last message", async () => {
    const vertex = () =>
      createAnthropic({ name: "vertex.anthropic.messages", apiKey: "key", fetch: claude(costly).fetch })(modelId)
    const [warning] = await warningsOf(clerk, AiSdkModel.layer(vertex()))
    assert.include(warning, "last message of each request providerOptions: { anthropic: { cacheControl")
    const middleware = markingLastMessage(providerOptions)
    assert.isEmpty(await warningsOf(clerk, AiSdkModel.layer(wrapLanguageModel({ model: vertex(), middleware }))))
  })

  it.each([
    [{}, 1],
    [providerOptions, 0],
    [{ gateway: { caching: "auto" } }, 0]
  ])("Vercel's gateway with %o gives %i warnings", async (options, expected) => {
    let count = 0
    const fetch = async () => {
      const calls = ++count < 3 ? [{ type: "tool-call", toolCallId: `c${count}`, toolName: "look", input: "{}" }] : []
      const text = [{ type: "text-start" }, { type: "text-delta", delta: "Hm." }, { type: "text-end" }]
      const finishReason = { unified: calls.length > 0 ? "tool-calls" : "stop" }
      const usage = { inputTokens: { total: 30_000 }, outputTokens: { total: 1 } }
      return eventStream(...text.map((part) => ({ ...part, id: "t" })), ...calls, {
        type: "finish",
        finishReason,
        usage
      }) as Response
    }
    const model = createGateway({ apiKey: "key", baseURL: "http://model.invalid", fetch })(`anthropic/${modelId}`)
    assert.lengthOf(await warningsOf(clerk, AiSdkModel.layer(model, { providerOptions: options })), expected)
  })
})

/** A gateway for chat completions. It caches if a request has a mark and `reportsCache` is set. */
const gateway = ({ cachedTokens, inputTokens, modelId: model = modelId, requests }: Script, reportsCache = true) =>
  endpoint((request, count) => {
    const cached_tokens = reportsCache && request.cache_control !== undefined ? 100 : 0
    const usage = {
      prompt_tokens: inputTokens,
      completion_tokens: 1,
      total_tokens: inputTokens + 1,
      ...(cachedTokens !== "unreported" && { prompt_tokens_details: { cached_tokens } })
    }
    return Object.assign(count < requests ? calling(["look", {}]) : says("Done."), { usage, model })
  })

const effectLayers = {
  compat: (config: Record<string, unknown>) =>
    Layer.provide(
      OpenAiLanguageModel.layer({ model: "alias", config }),
      OpenAiClient.layer({ apiUrl: "http://model.invalid" })
    ),
  openRouter: (config: Record<string, unknown>) =>
    Layer.provide(
      OpenRouterLanguageModel.layer({ model: "alias", config }),
      OpenRouterClient.layer({ apiUrl: "http://model.invalid" })
    )
}

const toolkit = Toolkit.make(AiTool.make("look"))

const layerOf = (
  name: keyof typeof effectLayers,
  { fetch }: ReturnType<typeof gateway>,
  config: Record<string, unknown> = {}
) =>
  effectLayers[name](config).pipe(
    Layer.provide(Layer.provide(FetchHttpClient.layer, Layer.succeed(FetchHttpClient.Fetch, fetch))),
    Layer.merge(toolkit.toLayer({ look: () => Effect.void }))
  )

const ownLoop = (isStreamed: boolean) =>
  Effect.gen(function* () {
    let prompt = Prompt.make("Look")
    for (let turn = 0; turn < 3; turn++) {
      const parts = isStreamed
        ? yield* Stream.runCollect(LanguageModel.streamText({ prompt, toolkit }))
        : (yield* LanguageModel.generateText({ prompt, toolkit })).content
      prompt = Prompt.concat(prompt, Prompt.fromResponseParts(parts))
    }
  }).pipe(AiTools.runCalls())

describe.each(["compat", "openRouter"] as const)("a layer of effect/ai, over %s", (name) => {
  it.each([
    ["an agent", clerk],
    ["a loop of generateText", ownLoop(false)],
    ["a loop of streamText", ownLoop(true)]
  ] as const)("%s warns until it follows the advice", async (_, program) => {
    const warnings = await warningsOf(program, layerOf(name, gateway(costly)))
    assert.lengthOf(warnings, 1)
    assert.include(warnings[0], 'pass config: { cache_control: { type: "ephemeral" } }')
    assert.isEmpty(await warningsOf(program, layerOf(name, gateway(costly), { cache_control: ephemeral })))
  })

  it("does not warn of a marked prompt, if the host reports no cache", async () => {
    for (const program of [clerk, ownLoop(false), ownLoop(true)])
      assert.isEmpty(await warningsOf(program, layerOf(name, gateway(unreported), { cache_control: ephemeral })))
  })

  it("does not warn of another model", async () => {
    assert.isEmpty(await warningsOf(clerk, layerOf(name, gateway({ ...costly, modelId: "other" }))))
  })

  it("does not warn of a marked prompt that is too short for the cache", async () => {
    const server = gateway({ requests: 15, inputTokens: 4_000 }, /* reportsCache */ false)
    assert.isEmpty(await warningsOf(clerk, layerOf(name, server, { cache_control: ephemeral })))
  })

  it("does not warn of separate prompts in one loop", async () => {
    const ask = (prompt: string) => LanguageModel.generateText({ prompt, toolkit })
    const batch = Effect.forEach(["one", "two", "three"], ask).pipe(AiTools.runCalls())
    assert.isEmpty(await warningsOf(batch, layerOf(name, gateway(costly))))
  })
})

it("a mark in the body is enough, if a gateway does not report its cache", async () => {
  for (const program of [clerk, ownLoop(false)]) {
    const server = gateway(costly, /* reportsCache */ false)
    assert.isEmpty(await warningsOf(program, layerOf("compat", server, { cache_control: ephemeral })))
  }
})

it("OpenAI's package cannot mark a prompt, so the warning names the gateway", async () => {
  const model = createOpenAI({ baseURL: "http://model.invalid", apiKey: "key", fetch: gateway(costly).fetch }).chat(
    "alias"
  )
  assert.include((await warningsOf(clerk, AiSdkModel.layer(model)))[0], "let your gateway add the marks")
})

describe("createChats", () => {
  const other = () => claude({ ...costly, modelId: "other" }).model

  it.each<[string, () => Partial<ChatsOptions>, number]>([
    ["no mark", () => ({}), 1],
    ["providerOptions", () => ({ providerOptions }), 0],
    ["modelSettings", () => ({ modelSettings: { providerOptions } }), 0],
    ["a mark of prepareStep", () => ({ prepareStep: () => ({ providerOptions }) }), 0],
    ["another model of prepareStep", (model = other()) => ({ prepareStep: () => ({ model }) }), 0],
    [
      "Claude only from prepareStep",
      (model = claude(costly).model) => ({ model: other(), prepareStep: () => ({ model }) }),
      1
    ]
  ])("judges the request that it has sent: %s", async (_, makeOptions, expected) => {
    const listWarnings = watchConsole()
    await using chats = await createChats({
      model: claude(costly).model,
      tools: sdkTools,
      log: ":memory:",
      ...makeOptions()
    })
    await chats.send("7", "Look", { owner: "ada", id: "first" })
    assert.lengthOf(listWarnings(), expected)
  })

  it("adds up the messages of one chat, but not those of several", async () => {
    const listWarnings = watchConsole()
    await using chats = await createChats({
      model: claude({ ...costly, requests: 1 }).model,
      tools: sdkTools,
      log: ":memory:"
    })
    for (const chat of ["7", "8", "9"]) await chats.send(chat, "Look", { owner: "ada", id: "first" })
    await chats.send("7", "Look", { owner: "ada", id: "second" })
    assert.isEmpty(listWarnings())
    await chats.send("7", "Look", { owner: "ada", id: "third" })
    assert.lengthOf(listWarnings(), 1)
  })
})

describe("a route on streamText with scope.stopped", () => {
  const warningsOfRoute = async (model: SdkModel) => {
    const listWarnings = watchConsole()
    await using scope = await toolscope(sdkTools, { contracts: { look: "readOnly" } })
    const { steps } = streamText({
      model,
      tools: scope.tools,
      prompt: "Look",
      stopWhen: [scope.stopped, isStepCount(9)]
    })
    assert.lengthOf(await steps, 5)
    return listWarnings()
  }

  it.each<[string, Script, number]>([
    ["an uncached prompt", costly, 1],
    ["a cached prompt", { ...costly, cachedTokens: 20_000 }, 0],
    ["a host that reports no cache", unreported, 0],
    ["another model", { ...costly, modelId: "other" }, 0]
  ])("judges %s", async (_, script, expected) => {
    assert.lengthOf(await warningsOfRoute(claude({ ...script, requests: 5 }).model), expected)
  })

  it.each([
    [{ prompt_tokens_details: { cached_tokens: 0 } }, 1],
    [{ prompt_tokens_details: { cached_tokens: 20_000 } }, 0],
    [{ prompt_tokens_details: { cached_tokens: null } }, 0],
    [{ cache_read_input_tokens: 0 }, 1],
    [{ cache_read_input_tokens: 20_000 }, 0],
    [{}, 0]
  ])("over chat completions whose usage has %j, gives %i warnings", async (counts, expected) => {
    const usage = { prompt_tokens: 30_000, completion_tokens: 1, ...counts }
    const { fetch } = endpoint((_, count) =>
      Object.assign(count < 5 ? calling(["look", {}]) : says("Done."), { usage })
    )
    const model = createOpenAICompatible({ name: "host", baseURL: "http://model.invalid", fetch })(modelId)
    assert.lengthOf(await warningsOfRoute(model), expected)
  })
})
