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
import { endpoint, refusal, run, says } from "./endpoints.ts"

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
  const { error, warnings } = await run(Effect.provide(asked, Log.layerMemory), Agent.priced(model, perOutput))
  return { needed: error?.needed, warnings }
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

it("warns of the very limit that Anthropic's package sends for a level of reasoning", async () => {
  const { fetch, requests } = endpoint(() => refusal("No.", 401))
  const haiku = createAnthropic({ apiKey: "key", baseURL: "http://model.invalid", fetch })("claude-haiku-4-5")
  const settings = { maxOutputTokens: 321, reasoning: "medium" } as const
  await run(Agent.make("reader").run("Go"), AiSdkModel.layer(haiku, settings))
  assert.include((await reserve(haiku, settings)).warnings.join(), `may write ${requests[0].max_tokens} tokens`)
})

it("still warns of a high limit of Grok", async () => {
  const { warnings } = await reserve(new MockLanguageModelV4({ modelId: "grok-4" }), { maxOutputTokens: 9_001 })
  assert.include(warnings.join(), "may write 9001 tokens")
})

it.each([
  ["claude-haiku-4-5", {}, 1],
  ["claude-haiku-4-5", high, 0],
  ["grok-4", {}, 0]
])("a chat whose step chooses %s with %j sends %i requests under a small quota", async (modelId, step, sent) => {
  const { requests, sdkModel } = endpoint(() => says("Yes."))
  const model = new MockLanguageModelV4({ modelId, doStream: (request) => sdkModel.doStream(request) })
  await using chats = await createChats({
    model: sdkModel,
    maxOutputTokens: 200,
    prepareStep: () => ({ model, ...step }),
    quota: () => ({ id: "ada", costs: { tokens: 1_000 } }),
    log: ":memory:"
  })
  await chats.send("7", "Well?", { owner: "ada", id: "first" }).catch(() => {})
  assert.lengthOf(requests, sent)
})
