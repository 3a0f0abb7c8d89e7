/**
 * Refusals whose cause the error of a provider's package does not show.
 */
import { createOpenAICompatible } from "@ai-sdk/openai-compatible"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Effect, type Layer } from "effect"
import { Prompt } from "effect/ai"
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

  it("a request above the limit per minute is sent once, and the error quotes the provider", async () => {
    const reply = () => Response.json({ error: tooLarge }, { status: 429, headers: { "retry-after": "20" } })
    const { layers, requests } = endpoint(reply)
    const { error } = await run(Agent.make("reader").run("Tea"), layers[provider])
    assert.include(error.message, tooLarge.message)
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
