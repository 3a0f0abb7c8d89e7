/**
 * Providers that are busy, and say when they may be asked again.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CallError, Session, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { AiError } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"

/** A provider that is busy until a time, and notes when it was asked. */
const busyUntil = (free: number) =>
  Effect.map(Clock.Clock, (clock) => {
    const asked: Array<number> = []
    const layer = ScriptedModel.layer(() => {
      const now = clock.currentTimeMillisUnsafe()
      asked.push(now)
      const reason = new AiError.RateLimitError({ retryAfter: Duration.millis(free - now) })
      return now < free ? { fail: AiError.make({ module: "model", method: "answer", reason }) } : "Hello."
    })
    return { asked, layer }
  })
/** The error of a provider package for a status other than 429. */
const unavailable = (status: number, retryAfter: string, name = "retry-after") =>
  AiError.make({
    module: "model",
    method: "answer",
    reason: new AiError.InternalProviderError({
      description: "overloaded",
      http: { response: { status, headers: { [name]: retryAfter } } }
    })
  })
const run = Agent.run({ prompt: "Hello?", tools: [], session: { budget: { costs: { tokens: 1_000 } } } })

describe("a provider that says how long to wait", () => {
  it.effect("is not asked earlier, by any of the agents that use it", () =>
    Effect.gen(function* () {
      const { asked, layer } = yield* busyUntil(30_000)
      const later = Effect.delay(run, "10 seconds")
      const all = Effect.all([run, run, later, later, later], { concurrency: "unbounded" })
      const fiber = yield* Effect.forkChild(Effect.provide(all, layer))
      yield* TestClock.adjust("5 minutes")
      const ends = yield* Fiber.join(fiber)
      assert.deepStrictEqual(
        ends.map(({ _tag }) => _tag),
        Array(5).fill("Answered")
      )
      assert.strictEqual(asked.length, 6)
      assert.strictEqual(asked[0], 0)
      for (const time of asked.slice(1)) assert.isAtLeast(time, 30_000)
      // They do not all come back at the same moment.
      assert.isAbove(new Set(asked.slice(1)).size, 1)
      // Waiting costs nothing.
      assert.deepStrictEqual(ends[4].usage.tokens, { limit: 1_000, used: 15, reserved: 0 })
    })
  )

  it.effect("is not asked earlier by agents of other requests, whose limit has the same key", () =>
    Effect.gen(function* () {
      const { asked, layer } = yield* busyUntil(30_000)
      const limit = RateLimit.tool({ key: "provider" })
      // each request builds its own model service
      const request = Effect.provide(Agent.run({ prompt: "Hello?", tools: [], model: { limit } }), Layer.fresh(layer))
      const later = Effect.delay(request, "10 seconds")
      const fiber = yield* Effect.forkChild(Effect.all([request, later, later, later], { concurrency: "unbounded" }))
      yield* TestClock.adjust("5 minutes")
      for (const { _tag } of yield* Fiber.join(fiber)) assert.strictEqual(_tag, "Answered")
      assert.strictEqual(asked.length, 5)
      for (const time of asked.slice(1)) assert.isAtLeast(time, 30_000)
    })
  )

  it.effect("is not asked earlier, whatever status and form the time comes with", () =>
    Effect.gen(function* () {
      for (const [status, header, name] of [
        [503, () => "30"],
        [503, () => "29.5"],
        [503, () => "29500", "retry-after-ms"],
        [529, (now: number) => new Date(now + 30_000).toUTCString()]
      ] as const) {
        const start = yield* Clock.currentTimeMillis
        const times: Array<number> = []
        const clock = yield* Clock.Clock
        const layer = ScriptedModel.layer(() => {
          times.push(clock.currentTimeMillisUnsafe() - start)
          return times.length === 1 ? { fail: unavailable(status, header(start), name) } : "Hello."
        })
        const fiber = yield* Effect.forkChild(Effect.provide(run, layer))
        yield* TestClock.adjust("5 minutes")
        assert.strictEqual((yield* Fiber.join(fiber))._tag, "Answered")
        assert.strictEqual(times.length, 2)
        assert.isAtLeast(times[1]!, 29_500)
      }
    })
  )

  it.effect("does not keep an agent from being stopped", () =>
    Effect.gen(function* () {
      const { asked, layer } = yield* busyUntil(60_000)
      const session = yield* Session.make()
      const fiber = yield* Effect.forkChild(Effect.provide(Agent.run({ prompt: "Hello?", tools: [], session }), layer))
      yield* TestClock.adjust("10 seconds")
      yield* session.cancel("the user left")
      assert.strictEqual((yield* Fiber.join(fiber))._tag, "Stopped")
      assert.deepStrictEqual(asked, [0])
    })
  )

  it.effect("ends the run if nobody would wait so long", () =>
    Effect.gen(function* () {
      const { asked, layer } = yield* busyUntil(3_600_000)
      const end = yield* Effect.provide(run, layer)
      assert(end._tag === "ModelFailed")
      assert.include(end.error.message, "Retry after 1h")
      assert.deepStrictEqual(asked, [0])
    })
  )
})

it.effect("an agent gives up if a guard keeps refusing its model without naming a time", () =>
  Effect.gen(function* () {
    let refusals = 0
    const refuse = Effect.suspend(() => Effect.fail(new CallError.NotReached({ why: `no store (${++refusals})` })))
    const limit = Tool.guarded(() => Effect.delay(refuse, 100))
    const agent = Agent.run({ prompt: "Hello?", tools: [], model: { limit } })
    const fiber = yield* Effect.forkChild(Effect.provide(agent, ScriptedModel.layer(["Hello."])))
    yield* TestClock.adjust("1 minute")
    assert.isBelow(refusals, 10)
    assert.strictEqual((yield* Fiber.join(fiber))._tag, "ModelFailed")
  })
)
