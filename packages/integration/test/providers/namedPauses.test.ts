/**
 * A pause counts as a `Retry-After`, also if only the words of a rate limit name it, or a gateway's package hides the header.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { createGateway } from "ai"
import { Clock, Duration, Effect, Fiber, type Layer } from "effect"
import { TestClock } from "effect/testing"
import { endpoint, eventStream, providers, refusal, run, says } from "./endpoints.ts"

const settings = { apiKey: "key", baseURL: "http://model.invalid" }
const rateLimit = { type: "tokens", code: "rate_limit_exceeded", message: "Limit reached. Please try again in 14s." }

/** The pause in the error of one request, in milliseconds. */
const readPause = async (model: Layer.Layer<any>): Promise<number | undefined> => {
  const { error } = await run(Agent.make("reader", { model: { retries: 0 } }).run("Tea"), model)
  const { retryAfter } = error.reason.error
  return retryAfter && Duration.toMillis(retryAfter)
}

describe.each(providers)("over %s", (provider) => {
  it.each([
    ["Please try again in 1.5s. Visit our site.", 1_500],
    ["Please try again in 250ms.", 250],
    ["Please try again in 2m3s.", 123_000],
    ["Please try again in 1h2m3s.", undefined],
    ["Please retry after 86400 seconds.", undefined],
    ["You have exceeded the rate limit of your tier. Please retry after 8 seconds. Please go here.", 8_000],
    ["Rate limit is exceeded. Try again in 1 second.", 1_000],
    ["Please wait 52 seconds before retrying.", 52_000],
    ["Please try again in 2 minutes.", 120_000],
    ["Please try again in 3 steps.", undefined],
    ["Limit 60 per 60s. Please try again later.", undefined]
  ])("a 429 with %j asks for %s ms", async (message, millis) => {
    assert.strictEqual(await readPause(endpoint(() => refusal(message, 429)).layers[provider]), millis)
  })

  it.each(["retry-after", "llm_provider-retry-after"])("the header %s wins over the words", async (header) => {
    const reply = () => Response.json({ error: rateLimit }, { status: 429, headers: { [header]: "3" } })
    assert.strictEqual(await readPause(endpoint(reply).layers[provider]), 3_000)
  })

  it("a refusal that quotes such words asks for no pause", async () => {
    const { layers } = endpoint(() => refusal('Invalid input: "Please try again in 14s."'))
    assert.isUndefined(await readPause(layers[provider]))
  })
})

const created = { type: "response.created", response: { id: "r", created_at: 1, model: "m" } }
const began = { type: "response.output_item.added", output_index: 0, item: { type: "message", id: "t" } }
const errorEvent = (error: object) => ({ type: "error", sequence_number: 2, error })

it.each([
  ["before any output", [errorEvent(rateLimit)]],
  ["after the output has begun", [began, errorEvent(rateLimit)]],
  ["as a failed response", [{ type: "response.failed", sequence_number: 2, response: { error: rateLimit } }]],
  ["under Azure's code", [errorEvent({ ...rateLimit, type: "too_many_requests", code: "too_many_requests" })]]
])("the Responses API names its pause in the stream, %s", async (_, events) => {
  const { fetch } = endpoint(() => eventStream(created, ...events))
  assert.strictEqual(await readPause(AiSdkModel.layer(createOpenAI({ ...settings, fetch })("m"))), 14_000)
})

it("the AI SDK's gateway names its pause in the cause of its error", async () => {
  const error = { type: "rate_limit_exceeded", message: "Slow down." }
  const { fetch } = endpoint(() => Response.json({ error }, { status: 429, headers: { "retry-after": "14" } }))
  assert.strictEqual(await readPause(AiSdkModel.layer(createGateway({ ...settings, fetch })("openai/m"))), 14_000)
})

it.effect.each(["compat", "sdk"] as const)("an agent waits out the pause in a stream of %s", (provider) =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const times: Array<number> = []
    const { layers } = endpoint(() =>
      times.push(clock.currentTimeMillisUnsafe()) === 1 ? eventStream({ error: rateLimit }) : says("Yes.")
    )
    const patient = Agent.make("reader", { model: { timeout: "1000 days" } })
    const fiber = yield* Effect.forkChild(Effect.provide(patient.run("Tea"), layers[provider]))
    while (fiber.pollUnsafe() === undefined) {
      yield* Effect.promise(() => new Promise(setImmediate))
      yield* TestClock.adjust("100 millis")
    }
    assert.strictEqual(yield* Fiber.join(fiber), "Yes.")
    assert.isAtLeast(times[1]! - times[0]!, 14_000)
  })
)
