/**
 * A request reserves less of its quota only under a `maxOutputTokens` that really limits it.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { assert, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Log } from "@toolscope/core"
import { MockLanguageModelV4 } from "ai/test"
import { Effect } from "effect"
import { endpoint, eventStream, refusal, run, says } from "./endpoints.ts"

const perOutput: Agent.Price = { charge: ({ outputTokens }) => ({ usd: outputTokens }) }

it.each([
  [200, 200],
  ["200", 200],
  [NaN, 4_096],
  [Infinity, 4_096],
  [-1, 4_096],
  [0, 4_096],
  ["", 4_096]
])("a limit of %o reserves for %i tokens", async (maxOutputTokens, needed) => {
  const model = AiSdkModel.layer(endpoint(() => says("Yes.")).sdkModel, { maxOutputTokens: maxOutputTokens as number })
  const asked = Agent.withLimits(Agent.run({ prompt: "Go", tools: [] }), { quota: { id: "ada", costs: { usd: 100 } } })
  const { error } = await run(Effect.provide(asked, Log.layerMemory), Agent.priced(model, perOutput))
  assert.strictEqual(error?.needed, needed)
})

/** Asks under a quota that no request fits, so the error tells the reservation. */
const reserve = async (sdkModel: AiSdkModel.Model, settings: AiSdkModel.Options) => {
  const model = AiSdkModel.layer(sdkModel, { maxOutputTokens: 200, ...settings })
  const asked = Agent.withLimits(Agent.run({ prompt: "Go", tools: [] }), { quota: { id: "ada", costs: { usd: 100 } } })
  const { error } = await run(Effect.provide(asked, Log.layerMemory), Agent.priced(model, perOutput))
  return { needed: error?.needed }
}

const high = { reasoning: "high" } as const
const withThinking = (thinking: object) => ({ ...high, providerOptions: { anthropic: { thinking } } })

it.each([
  ["xai.responses", "latest", {}, 4_096],
  ["gateway", "xai/grok-4", {}, 4_096],
  ["openai.chat", "x-ai/grok-4", {}, 4_096],
  ["xai.responses", "grok-4-fast-non-reasoning", {}, 200],
  ["groq.chat", "llama", high, 200],
  ["ngrok.chat", "unknown", high, 200],
  ["anthropic.messages", "claude-haiku-4-5", high, 4_096],
  ["amazon-bedrock", "us.anthropic.claude-sonnet-4-20250514-v1:0", high, 4_096],
  ["gateway", "anthropic/claude-haiku-4.5", high, 4_096],
  ["anthropic.messages", "claude-haiku-4-5", { reasoning: "minimal" }, 1_480],
  ["anthropic.messages", "claude-haiku-4-5", { reasoning: "none" }, 200],
  ["anthropic.messages", "claude-haiku-4-5", withThinking({ type: "enabled", budgetTokens: 1_024 }), 1_224],
  ["anthropic.messages", "claude-haiku-4-5", withThinking({ type: "disabled" }), 200],
  ["anthropic.messages", "claude-opus-4-6", high, 200],
  ["anthropic.messages", "claude-haiku-5-5", high, 200],
  ["openai.chat", "claude-haiku-4-5", high, 200]
] as const)("%s with %s and %j reserves for %i tokens", async (provider, modelId, settings, needed) => {
  assert.strictEqual((await reserve(new MockLanguageModelV4({ provider, modelId }), settings)).needed, needed)
})

/** The amount that a large quota holds while the model answers. */
const reservedBy = async (provider: string, modelId: string, settings: AiSdkModel.Options) => {
  const quota = { id: "ada", costs: { usd: 1e6 } }
  const log = Log.memory()
  const withLog = Effect.provideService(Log.Current, log)
  let reserved = 0
  const doStream: MockLanguageModelV4["doStream"] = async (request) => {
    reserved = (await Effect.runPromise(withLog(Agent.quotaUsage(quota))))["usd"]!.reserved
    return endpoint(() => says("Yes.")).sdkModel.doStream(request)
  }
  const model = AiSdkModel.layer(new MockLanguageModelV4({ provider, modelId, doStream }), settings)
  await run(withLog(Agent.withLimits(Agent.make("reader").run("Go"), { quota })), Agent.priced(model, perOutput))
  return reserved
}

it("reserves the very limit that Anthropic's package sends for a level of reasoning", async () => {
  const { fetch, requests } = endpoint(() => refusal("No.", 401))
  const haiku = createAnthropic({ apiKey: "key", baseURL: "http://model.invalid", fetch })("claude-haiku-4-5")
  const settings = { maxOutputTokens: 321, reasoning: "medium" } as const
  await run(Agent.make("reader").run("Go"), AiSdkModel.layer(haiku, settings))
  assert.strictEqual(await reservedBy(haiku.provider, haiku.modelId, settings), requests[0].max_tokens)
})

it("reserves a high limit of Grok", async () => {
  assert.strictEqual(await reservedBy("xai.responses", "grok-4", { maxOutputTokens: 9_001 }), 9_001)
})

/** Asks Grok five times at once, at a dollar for each output token. Each answer costs `outputTokens`. */
const askGrok = async (limit: number, outputTokens: number) => {
  const usage = { prompt_tokens: 1, completion_tokens: outputTokens, total_tokens: outputTokens + 1 }
  const choices = [{ index: 0, delta: { content: "Yes." }, finish_reason: "stop" }]
  const { requests, sdkModel } = endpoint(() => eventStream({ id: "r", created: 1, model: "m", choices, usage }))
  const grok = new MockLanguageModelV4({ modelId: "grok-4", doStream: (request) => sdkModel.doStream(request) })
  const asks = Array.from({ length: 5 }, () => Effect.ignore(Agent.run({ prompt: "Go", tools: [] })))
  const limited = Agent.withLimits(Effect.all(asks, { concurrency: 5 }), {
    quota: { id: "ada", costs: { usd: limit } }
  })
  const model = Agent.priced(AiSdkModel.layer(grok, { maxOutputTokens: 200 }), perOutput)
  await run(Effect.provide(limited, Log.layerMemory), model)
  return requests.length
}

it.each([
  [1_000, 50, 5],
  [300, 50, 3],
  [199, 50, 0],
  [1_000, 3_000, 1],
  [10_000, 3_000, 3]
])("a quota of %i pays for Grok's answers of %i tokens %i times", async (limit, outputTokens, sent) => {
  assert.strictEqual(await askGrok(limit, outputTokens), sent)
})

it.each([
  ["claude-haiku-4-5", {}, 200],
  ["claude-haiku-4-5", high, 1_000],
  ["grok-4", {}, 1_000]
])("a chat whose step chooses %s with %j reserves %i of a small quota", async (modelId, step, expected) => {
  const quota = { id: "ada", costs: { usd: 1_000 } }
  const reserved: Array<number> = []
  const { sdkModel } = endpoint(() => says("Yes."))
  const doStream: typeof sdkModel.doStream = async (request) => {
    reserved.push((await chats.quotaUsage(quota))["usd"]!.reserved)
    return sdkModel.doStream(request)
  }
  const model = new MockLanguageModelV4({ modelId, doStream })
  await using chats = await createChats({
    model: [sdkModel, model].map((listed) => ({ model: listed, ...perOutput })),
    maxOutputTokens: 200,
    prepareStep: () => ({ model, ...step }),
    quota: () => quota,
    log: ":memory:"
  })
  await chats.send("7", "Well?", { owner: "ada", id: "first" })
  assert.deepStrictEqual(reserved, [expected])
})
