/**
 * Refusals whose cause the error of a provider's package does not show.
 */
import { createOpenAICompatible } from "@ai-sdk/openai-compatible"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Effect, ExecutionPlan, type Layer } from "effect"
import { type AiError, Prompt } from "effect/ai"
import { calling, endpoint, eventStream, providers, refusal, relayedRefusal, run, says } from "./endpoints.ts"

const badRequest = (body: object) => Response.json(body, { status: 400 })
const tooLarge = {
  type: "tokens",
  code: "rate_limit_exceeded",
  message: "Request too large for m in organization o on tokens per min (TPM): Limit 30000, Requested 40000."
}

/** Runs an agent that shortens its prompt only after an overflow. */
const askAndShorten = (model: Layer.Layer<any>) => {
  const shorten = (prompt: Prompt.Prompt, refused?: object) => (refused === undefined ? prompt : Prompt.make("Tea"))
  return run(Agent.make("reader", { shorten, model: { retries: 0 } }).run("A long question. ".repeat(20)), model)
}

describe.each(providers)("over %s", (provider) => {
  it.each([
    ["OpenRouter", () => relayedRefusal("prompt is too long: 9000 tokens > 8000 maximum")],
    ["LM Studio", () => badRequest({ error: "The initial prompt is greater than the context length" })],
    ["Mistral", () => badRequest({ object: "error", message: "Too large for model with 8000 maximum context length" })],
    ["OpenAI's 429", () => Response.json({ error: tooLarge }, { status: 429, headers: { "retry-after": "20" } })]
  ])("the overflow of %s is shortened", async (_, refuse) => {
    const { layers, requests } = endpoint((_, count) => (count === 1 ? refuse() : says("Yes.")))
    assert.strictEqual((await askAndShorten(layers[provider])).value, "Yes.")
    assert.notInclude(JSON.stringify(requests[1]), "A long question")
  })

  it.each([
    ["another relayed refusal", () => relayedRefusal("temperature is out of range")],
    ["a grammar that is too large", () => relayedRefusal("The compiled grammar is too large")],
    ["a rate limit that passes", () => refusal("Token limit reached on tokens per min (TPM): Used 29000.", 429)],
    ["a limit on requests", () => refusal("Request too large for m on requests per min (RPM): Limit 0.", 429)]
  ])("%s is no overflow", async (_, refuse) => {
    const { layers, requests } = endpoint(refuse)
    assert.isDefined((await askAndShorten(layers[provider])).error)
    for (const request of requests) assert.include(JSON.stringify(request), "A long question")
  })
})

describe.each(providers)("a request above the limit per minute, over %s,", (provider) => {
  const List = Tool.make("list", { contract: Contract.readOnly, handler: () => Effect.succeed("due ".repeat(3_000)) })
  const settings = { tools: [List], model: { retries: 0 } }
  const tooLargeReply = () => Response.json({ error: tooLarge }, { status: 429 })
  const limited = () =>
    endpoint((request, count) => {
      if (count === 1) return calling(["list", {}])
      return JSON.stringify(request).length > 10_000 ? tooLargeReply() : says("From a part.")
    })

  it("fails as a rate limit, which quotes the provider and names the option", async () => {
    const { error } = await run(Agent.make("reader", settings).run("Count"), limited().layers[provider])
    assert.strictEqual(error.reason.error.reason._tag, "RateLimitError")
    assert.include(error.message, tooLarge.message)
    assert.include(error.message, "onOverflow")
  })

  it("is cut on request", async () => {
    const reader = Agent.make("reader", { ...settings, resultLimits: { onOverflow: "cut" } })
    assert.strictEqual((await run(reader.run("Count"), limited().layers[provider])).value, "From a part.")
  })

  it("reaches a fallback for rate limits whole", async () => {
    const { layers, requests } = endpoint(tooLargeReply)
    const isRateLimit = ({ reason }: AiError.AiError) => reason._tag === "RateLimitError"
    const plan = ExecutionPlan.make(
      { provide: layers[provider] },
      { provide: endpoint(() => says("Yes.")).layers.sdk, while: isRateLimit }
    )
    assert.strictEqual((await askAndShorten(Agent.fallback(plan))).value, "Yes.")
    assert.lengthOf(requests, 1)
  })

  it("keeps its files", async () => {
    const { layers, requests } = endpoint(tooLargeReply)
    const scan = Prompt.makePart("file", { mediaType: "image/png", data: new Uint8Array(8) })
    await run(Agent.run({ ...settings, prompt: [{ role: "user", content: [scan] }] }), layers[provider])
    assert.lengthOf(requests, 1)
  })
})

it.each([
  ["sdk", tooLarge],
  ["compat", tooLarge],
  ["compat", { code: 400, message: "Provider returned error", metadata: { raw: "prompt is too long" } }]
] as const)("an overflow in a stream of %s is shortened: %#", async (provider, error) => {
  const { layers } = endpoint((_, count) => (count === 1 ? eventStream({ error }) : says("Yes.")))
  assert.strictEqual((await askAndShorten(layers[provider])).value, "Yes.")
})

describe("a model that wants its reasoning back", () => {
  const forecast = Tool.make("forecast", { contract: Contract.readOnly, handler: () => Effect.succeed("rain") })
  const ask = Agent.make("guide", { tools: [forecast] }).run("Do I need a coat?")
  const thinker = () =>
    endpoint(({ messages }) => {
      const answer = messages.find(({ role }: any) => role === "assistant")
      if (answer === undefined) return calling(["forecast", {}])
      return "reasoning_content" in answer ? says("Rain.") : refusal("The reasoning_content must be passed back.")
    })

  it("fails through OpenAI's package with the name of another", async () => {
    const { error } = await run(ask, thinker().layers.sdk)
    assert.match(error.message, /must be passed back.*@ai-sdk\/openai-compatible/)
  })

  it("answers through that package", async () => {
    const server = createOpenAICompatible({ name: "deepseek", baseURL: "http://model.invalid", fetch: thinker().fetch })
    assert.strictEqual((await run(ask, AiSdkModel.layer(server("m")))).value, "Rain.")
  })
})
