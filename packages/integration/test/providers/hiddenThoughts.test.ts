/**
 * Thoughts that only `total_tokens` has count as output, through every provider package. Cached input counts as input.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { createOpenAICompatible } from "@ai-sdk/openai-compatible"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { simulateStreamingMiddleware, wrapLanguageModel } from "ai"
import { Effect, Stream } from "effect"
import { LanguageModel } from "effect/ai"
import { endpoint, providers, run, says } from "./endpoints.ts"

const thinking = { prompt_tokens: 90, completion_tokens: 10, total_tokens: 1_000 }
const cached = (cached_tokens: number) => ({ prompt_tokens_details: { cached_tokens } })
const reasoning = (reasoning_tokens: number) => ({ completion_tokens_details: { reasoning_tokens } })

describe.each(providers)("over %s", (provider) => {
  it.each([
    ["hidden thoughts", thinking, 910],
    ["thoughts beside a cache that is part of the prompt", { ...thinking, ...cached(50) }, 910],
    ["thoughts that are named, but no part of the completion", { ...thinking, ...reasoning(900) }, 910],
    ["a cache outside the prompt", { ...thinking, ...cached(900) }, 10],
    ["a small cache outside the prompt", { ...thinking, total_tokens: 150, ...cached(50) }, 10],
    ["thoughts and a cache outside the prompt", { ...thinking, ...cached(800) }, 110],
    ["a total that is the sum", { ...thinking, total_tokens: 100, ...reasoning(5) }, 10]
  ])("an agent counts the output of %s", async (_, usage, output) => {
    const { value } = await run(
      Agent.run({ prompt: "Go", tools: [] }),
      endpoint(() => says("Yes.", usage)).layers[provider]
    )
    assert.strictEqual(value.tokens.output, output)
  })

  it.each([
    ["generateText", LanguageModel.generateText({ prompt: "Go" })],
    ["streamText", Stream.runDrain(LanguageModel.streamText({ prompt: "Go" }))]
  ])("Agent.withLimits counts the thoughts of %s", async (_, ask) => {
    const limited = Agent.withLimits(Effect.replicateEffect(ask as Effect.Effect<unknown>, 4), {
      budget: { costs: { tokens: 2_000 } },
      drain: 0
    })
    const { error } = await run(limited, endpoint(() => says("Yes.", thinking)).layers[provider])
    assert.strictEqual(error.spent.tokens, 2_000)
  })
})

const otherCaches = [
  { cache_read_input_tokens: 900 },
  { cached_tokens: 900 },
  { prompt_tokens_details: { cached_tokens: 400, cache_creation_tokens: 500 } }
].map((fields) => ({ ...thinking, ...fields }))

describe.each(["compat", "sdk"] as const)("over %s", (provider) => {
  it.each(otherCaches)("a gateway's own words for its cache are no output %#", async (usage) => {
    const { layers } = endpoint(() => says("Yes.", usage))
    assert.strictEqual((await run(Agent.run({ prompt: "Go", tools: [] }), layers[provider])).value.tokens.output, 10)
  })
})

it.each([
  [otherCaches[0]!, 10],
  [{ ...thinking, ...reasoning(900) }, 910]
])("without the provider's own chunks, only named thoughts count %#", async (usage, output) => {
  const model = endpoint(() => says("Yes.", usage)).sdkModel
  const layer = AiSdkModel.layer(wrapLanguageModel({ model, middleware: simulateStreamingMiddleware() }))
  assert.strictEqual((await run(Agent.run({ prompt: "Go", tools: [] }), layer)).value.tokens.output, output)
})

it.each([
  ["the thoughts", thinking, 910],
  ["no cached input as output", otherCaches[0]!, 10]
])("createChats charges %s", async (_, usage, output) => {
  const charged: Array<number> = []
  const seen = new Set<string>()
  const chats = await createChats({
    model: endpoint(() => says("Yes.", usage)).sdkModel,
    onChunk: ({ chunk }) => void seen.add(chunk.type),
    log: ":memory:",
    modelSettings: { charge: ({ outputTokens }) => ({ cents: charged.push(outputTokens) }) }
  })
  await chats.send("7", "Well?", { owner: "ada", id: "first" }).finally(() => chats.close())
  assert.deepStrictEqual([charged, seen.has("raw")], [[output], false])
})

const watched = (model: Parameters<typeof wrapLanguageModel>[0]["model"], seen: Set<string>) =>
  wrapLanguageModel({
    model,
    middleware: {
      specificationVersion: "v4",
      wrapStream: async ({ doStream }) => {
        const noting = new TransformStream({ transform: (part, next) => (seen.add(part.type), next.enqueue(part)) })
        return { stream: (await doStream()).stream.pipeThrough(noting) }
      }
    }
  })

describe("a middleware sees no raw chunk that its user has not asked for", () => {
  const settings = { name: "own", baseURL: "http://model.invalid", apiKey: "key" }
  const { fetch } = endpoint(() => says("Yes.", thinking))

  it.each([
    ["@ai-sdk/openai-compatible", createOpenAICompatible({ ...settings, fetch })("local"), 910],
    ["Gemini behind @ai-sdk/openai", createOpenAI({ ...settings, fetch }).chat("gemini-3-pro"), 910],
    ["another model behind @ai-sdk/openai", createOpenAI({ ...settings, fetch }).chat("local"), 10]
  ])("around %s", async (_, model, output) => {
    const seen = new Set<string>()
    const { value } = await run(Agent.run({ prompt: "Go", tools: [] }), AiSdkModel.layer(watched(model, seen)))
    await using chats = await createChats({ model: watched(model, seen), log: ":memory:" })
    await chats.send("7", "Well?", { owner: "ada", id: "first" })
    assert.deepStrictEqual([seen.has("finish"), seen.has("raw"), value.tokens.output], [true, false, output])
  })
})

const writesOutside = {
  ...thinking,
  total_tokens: 100,
  prompt_tokens_details: { cached_tokens: 80, cache_write_tokens: 20 }
}

describe.each(providers)("the input that `charge` gets over %s", (provider) => {
  it.each([
    ["a cache outside the prompt", { ...thinking, ...cached(900) }, [990, 900]],
    ["a small cache outside the prompt", { ...thinking, total_tokens: 150, ...cached(50) }, [140, 50]],
    ["a cache outside the prompt and the total", { ...thinking, total_tokens: 100, ...cached(900) }, [990, 900]],
    ["a cache inside the prompt", { ...thinking, total_tokens: 100, ...cached(50) }, [90, 50]],
    ["a cache inside the prompt, beside thoughts", { ...thinking, ...cached(50) }, [90, 50]],
    ["a cache whose writes alone are outside the prompt", writesOutside, [110, 80]]
  ])("includes %s once", async (_, usage, expected) => {
    let seen: unknown
    const charge = ({
      cacheReadTokens,
      inputTokens
    }: {
      readonly cacheReadTokens?: number
      readonly inputTokens: number
    }) => {
      if (cacheReadTokens !== undefined) seen = [inputTokens, cacheReadTokens]
      return { cents: 1 }
    }
    const model = Agent.priced(endpoint(() => says("Yes.", usage)).layers[provider], { charge })
    await run(Agent.run({ prompt: "Go", tools: [] }), model)
    assert.deepStrictEqual(seen, expected)
  })
})
