/**
 * An account that cannot pay is an exhausted quota, whichever package reads the reply. A limit that passes is not.
 * `cannotPay.ts` in the agent names the sources. Where a source gives only the code, the message here is ours.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools } from "@toolscope/agent"
import { Clock, Effect, Fiber, Stream } from "effect"
import { LanguageModel } from "effect/ai"
import { TestClock } from "effect/testing"
import { endpoint, providers, type Reply, run, says } from "./endpoints.ts"

type Sample = readonly [name: string, status: number, message: string, fields?: object]

const ownLimit = "You have reached your specified API usage limits. You will regain access on 2027-02-01 at 00:00 UTC."
const xAiCredits = "Your team 1 has either used all available credits or reached its monthly spending limit."
const monthlyCap = "Your project has exceeded its monthly spending cap."
const depleted = "Your prepayment credits are depleted."
const exhausted = { status: "RESOURCE_EXHAUSTED" }
const source = (limit_source: string) => ({ metadata: { limit_source } })

const samples: ReadonlyArray<Sample> = [
  ["OpenAI's quota", 429, "You exceeded your current quota.", { type: "insufficient_quota" }],
  ["OpenAI's credits", 429, "No credits are left.", { code: "credit_balance_exhausted" }],
  ["OpenAI's spend limit", 429, "The limit is reached.", { code: "project_spend_limit_exceeded" }],
  ["Anthropic's credit", 400, "Your credit balance is too low to access the Anthropic API."],
  ["Anthropic's billing error", 402, "Check your payment details.", { type: "billing_error" }],
  ["Anthropic's spend limit", 400, ownLimit, { type: "invalid_request_error" }],
  ["Anthropic's spend limit behind a gateway", 400, `AnthropicException - ${ownLimit}`],
  ["Anthropic's limit of a workspace", 400, "You have reached your specified workspace API usage limits."],
  [
    "Anthropic's limit of a tier",
    429,
    "The cap is reached.",
    { details: { error_code: "enforced_spend_limit_reached" } }
  ],
  ["Gemini's credits", 402, depleted, exhausted],
  ["Gemini's credits with 429", 429, depleted, exhausted],
  ["Gemini's monthly cap", 429, monthlyCap, exhausted],
  ["OpenRouter's credits", 402, "This request requires more credits, or fewer max_tokens."],
  ["OpenRouter's key limit", 403, "Key limit exceeded (total limit)."],
  ["OpenRouter's workspace budget", 403, "The budget is spent.", source("openrouter_workspace_budget")],
  ["xAI's credits", 429, xAiCredits],
  ["LiteLLM's budget of a key", 422, "Budget has been exceeded!", { type: "budget_exceeded" }],
  ["LiteLLM's budget of a model", 429, "No deployments available - crossed budget: Exceeded budget for deployment"],
  [
    "OpenAI's quota behind LiteLLM",
    429,
    "litellm.RateLimitError: OpenAIException - You exceeded your current quota.",
    { type: "throttling_error", provider_specific_fields: { code: "insufficient_quota" } }
  ],
  ["Moonshot's balance", 429, "Please recharge.", { type: "exceeded_current_quota_error" }],
  ["OpenAI's inactive account", 429, "Your account is not active.", { type: "billing_not_active", code: null }],
  ["Z.ai's balance", 429, "Please recharge.", { code: "1113" }],
  ["Z.ai's balance behind a gateway", 429, "Insufficient balance or no resource package. Please recharge."],
  ["DashScope's overdue payment", 400, "Access denied.", { type: "Arrearage", code: "Arrearage" }]
]

const errorOf = ([, status, message, fields]: Sample) => ({ error: { code: status, message, ...fields } })
const replyOf = (sample: Sample, headers = {}) => Response.json(errorOf(sample), { status: sample[1], headers })
const inStream = (sample: Sample) =>
  new Response(`data: ${JSON.stringify(errorOf(sample))}\n\ndata: [DONE]\n\n`, {
    headers: { "content-type": "text/event-stream" }
  })

const reader = Agent.make("reader")
const once = Agent.make("reader", { model: { retries: 0 } })

describe.each(providers)("over %s", (provider) => {
  const assertCannotPay = async (reply: () => Reply, words: string) => {
    const { layers, requests } = endpoint(reply)
    const { error } = (await run(reader.run("Tea"), layers[provider])).error.reason
    assert.deepStrictEqual([error.reason._tag, requests.length], ["QuotaExhaustedError", 1])
    assert.lengthOf(error.message.split(words), 2, error.message)
  }

  it.for(samples)("%s ends a run after one request, and is quoted once", (sample) =>
    assertCannotPay(() => replyOf(sample), sample[2])
  )

  it.each([
    ["Gemini's list", 402, [{ error: { code: 402, message: depleted, ...exhausted } }], depleted],
    ["xAI's text", 403, { code: "permission-denied", error: xAiCredits }, xAiCredits],
    ["xAI's new team", 403, { error: "Your newly created team doesn't have any credits yet." }, "any credits yet"]
  ])("%s is read too", (_, status, body, words) => assertCannotPay(() => Response.json(body, { status }), words))

  // OpenRouter's package needs `Provider.watchStreams` for such an event
  if (provider !== "openRouter")
    it.for(samples.filter(([name]) => /Anthropic's (billing|spend)|monthly cap/.test(name)))(
      "%s counts in a stream too",
      (sample) => assertCannotPay(() => inStream(sample), sample[2])
    )

  it.each([
    ["generateText", LanguageModel.generateText({ prompt: "Go" })],
    ["streamText", Stream.runDrain(LanguageModel.streamText({ prompt: "Go" }))]
  ])("%s under runCalls gets the same reason", async (_, ask) => {
    const { layers } = endpoint(() => replyOf(["", 400, ownLimit]))
    const { error } = await run(AiTools.runCalls()(ask as Effect.Effect<unknown>), layers[provider])
    assert.strictEqual(error.reason._tag, "QuotaExhaustedError")
  })

  it.each([
    ["InvalidRequestError", 400, `Invalid input: "${xAiCredits} ${monthlyCap}"`, {}],
    ["InvalidRequestError", 400, "Key limit exceeded: metadata may have 16 keys", {}],
    ["InvalidRequestError", 400, 'Invalid input: "You have reached your specified API usage limits, why?"', {}],
    ["InvalidRequestError", 400, "Unknown parameter.", { code: "1113" }],
    ["RateLimitError", 429, "Too many concurrent requests.", { code: "1302" }],
    ["AuthenticationError", 403, "The caller does not have permission", {}],
    ["RateLimitError", 429, "You exceeded your current quota, please check your plan and billing details.", exhausted],
    ["RateLimitError", 429, "No deployments available for selected model, Try again in 5 seconds.", {}],
    ["RateLimitError", 402, "Retry after in-flight requests settle.", source("openrouter_in_flight_budget")]
  ])("it stays a %s after %i %j", async (tag, status, message, fields) => {
    const { error } = await run(
      once.run("Tea"),
      endpoint(() => replyOf(["", status, message, fields])).layers[provider]
    )
    assert.strictEqual(error.reason.error.reason._tag, tag)
  })

  const gemini = { ...exhausted, details: [{ retryDelay: "12s" }] }
  it.effect.each([
    ["held credit", replyOf(["", 402, "Wait.", source("openrouter_in_flight_budget")], { "retry-after": "12" }), 12],
    ["any 402 that names a pause", replyOf(["", 402, "Wait."], { "retry-after": "12" }), 12],
    ["Gemini's limit per minute", replyOf(["", 429, "Wait.", gemini]), 12],
    ["a pause that LiteLLM passes on", replyOf(["", 429, "Wait."], { "llm_provider-retry-after": "12" }), 12],
    ["such a pause with 503", replyOf(["", 503, "Wait."], { "llm_provider-retry-after": "12" }), 12],
    ["a timeout of a gateway", replyOf(["", 408, "Timed out.", { type: "invalid_request_error" }]), 0]
  ] as const)("an agent waits out %s", ([, reply, seconds]) =>
    Effect.gen(function* () {
      const clock = yield* Clock.Clock
      const times: Array<number> = []
      const { layers } = endpoint(() => (times.push(clock.currentTimeMillisUnsafe()) === 1 ? reply : says("Yes.")))
      const patient = Agent.make("reader", { model: { timeout: "1000 days" } })
      const fiber = yield* Effect.forkChild(Effect.provide(patient.run("Tea"), layers[provider]))
      while (fiber.pollUnsafe() === undefined) {
        yield* Effect.promise(() => new Promise(setImmediate))
        yield* TestClock.adjust("100 millis")
      }
      assert.strictEqual(yield* Fiber.join(fiber), "Yes.")
      assert.isAtLeast(times[1]! - times[0]!, seconds * 1_000)
    })
  )
})
