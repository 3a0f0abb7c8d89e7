/**
 * `charge` gets the price that a gateway reports as `usage.cost`, as LiteLLM's proxy does.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Effect, Stream } from "effect"
import { LanguageModel } from "effect/ai"
import { endpoint, providers, run, says } from "./endpoints.ts"

const gateway = (cost: unknown, fields?: object) =>
  endpoint(() => says("Yes.", { prompt_tokens: 1_000, completion_tokens: 100, total_tokens: 1_100, cost, ...fields }))
const upstream = (is_byok: boolean, upstream_inference_cost: number | null) => ({
  is_byok,
  cost_details: { upstream_inference_cost, upstream_inference_prompt_cost: 0, upstream_inference_completions_cost: 0 }
})
const charge: Agent.Price["charge"] = ({ reportedCost }) => ({ usd: reportedCost ?? 0.125 })

describe.each(providers)("over %s", (provider) => {
  it.each([
    [0.25, 0.25],
    [0, 0],
    [undefined, 0.125],
    [-1, 0.125]
  ])("an agent whose gateway reports %s pays %s", async (cost, paid) => {
    const options = { prompt: "Go", tools: [], model: { charge }, session: { budget: { costs: { usd: 1 } } } }
    const { value } = await run(Agent.run(options), gateway(cost).layers[provider])
    assert.strictEqual(value.usage.usd.used, paid)
  })

  it.each([
    ["one's own key pays the provider's bill", 0, upstream(true, 0.5), 0.5],
    ["one's own key pays that bill and the fee", 0.25, upstream(true, 0.5), 0.75],
    ["one's own key pays for its tokens if that bill is missing", 0, upstream(true, null), 0.125],
    ["its credits pays that bill only once", 0.5, upstream(false, 0.5), 0.5]
  ])("at OpenRouter, a request with %s", async (_, cost, fields, paid) => {
    const options = { prompt: "Go", tools: [], model: { charge }, session: { budget: { costs: { usd: 1 } } } }
    const { value } = await run(Agent.run(options), gateway(cost, fields).layers[provider])
    assert.strictEqual(value.usage.usd.used, paid)
  })

  it("a charge that adds up all fields of the usage counts only tokens", async () => {
    const sum = (usage: object) => ({ units: Object.values(usage).reduce((all, one) => all + one) })
    const options = {
      prompt: "Go",
      tools: [],
      model: { charge: sum },
      session: { budget: { costs: { units: 9_000 } } }
    }
    const { value } = await run(Agent.run(options), gateway(0.25).layers[provider])
    assert.strictEqual(value.usage.units.used, 1_100)
  })

  it.each([
    ["generateText", LanguageModel.generateText({ prompt: "Go" })],
    ["streamText", Stream.runDrain(LanguageModel.streamText({ prompt: "Go" }))]
  ])("Agent.withLimits counts the price of %s", async (_, ask) => {
    const { layers, requests } = gateway(0.25)
    const many = Effect.replicateEffect(ask as Effect.Effect<unknown>, 9)
    const limited = Agent.withLimits(many, { budget: { costs: { usd: 0.5 } }, drain: 0 })
    await run(limited, Agent.priced(layers[provider], { charge }))
    assert.strictEqual(requests.length, 2)
  })
})

it("createChats passes it on too", async () => {
  const seen: Array<unknown> = []
  const modelSettings: Agent.Price = { charge: ({ reportedCost }) => ({ usd: seen.push(reportedCost) }) }
  await using chats = await createChats({ model: gateway(0.25).sdkModel, log: ":memory:", modelSettings })
  await chats.send("7", "Well?", { owner: "ada", id: "first" })
  assert.deepStrictEqual(seen, [0.25])
})

it("createChats counts the bill of one's own key", async () => {
  const seen: Array<unknown> = []
  const modelSettings: Agent.Price = { charge: ({ reportedCost }) => ({ usd: seen.push(reportedCost) }) }
  const model = gateway(0.25, upstream(true, 0.5)).sdkModel
  await using chats = await createChats({ model, log: ":memory:", modelSettings })
  await chats.send("7", "Well?", { owner: "ada", id: "first" })
  assert.deepStrictEqual(seen, [0.75])
})
