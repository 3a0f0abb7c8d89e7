/**
 * Processes that share a store share the pauses that a service asks for. Each process has a clock of its own.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as RateLimiter from "effect/persistence/RateLimiter"
import * as TestClock from "effect/testing/TestClock"

const inProcess = (handler: Effect.Effect<void, unknown>) => {
  const Ask = Tool.make("ask", { contract: Contract.readOnly, retry: 0, handler: () => Effect.orDie(handler) })
  const call = Effect.exit(Fanout.call(RateLimit.tool(Ask, { key: "api", maxWait: "1 minute" }), {}))
  return Clock.clockWith((clock) => Effect.provideService(call, Clock.Clock, Object.create(clock) as Clock.Clock))
}

const refusing = (retryAfterMillis: number, after: number) =>
  inProcess(Effect.delay(Effect.fail(Object.assign(new Error("429"), { retryAfterMillis })), after))

const timeOfNextAttempt = Effect.gen(function* () {
  let at = NaN
  yield* Effect.forkChild(inProcess(Effect.map(Clock.currentTimeMillis, (now) => void (at = now))))
  yield* TestClock.adjust("1 minute")
  return at
})

it.effect.each([
  { pauses: [3_000], end: 3_000 },
  { pauses: [3_000, 3_000, 3_000], end: 3_000 },
  { pauses: [2_000, 9_000, 9_000], end: 9_000 },
  { pauses: [9_000, 2_000], end: 9_000 }
])("another process waits for the longest of $pauses", ({ end, pauses }) =>
  Effect.gen(function* () {
    for (const [i, pause] of pauses.entries()) yield* Effect.forkChild(refusing(pause, 10 + i))
    yield* TestClock.adjust(100)
    assert.closeTo(yield* timeOfNextAttempt, end * 1.14, end * 0.14)
  }).pipe(Effect.provide(RateLimiter.layerStoreMemory))
)

const down = new RateLimiter.RateLimiterError({ reason: new RateLimiter.RateLimitStoreError({ message: "down" }) })

it.effect.each([Effect.fail(down), Effect.die("not implemented"), Effect.never])(
  "a store that fails or hangs refuses no attempt (%#)",
  (answer) =>
    Effect.gen(function* () {
      const broken = { ...(yield* RateLimiter.RateLimiterStore), fixedWindow: () => answer }
      assert.isAtMost(yield* Effect.provideService(timeOfNextAttempt, RateLimiter.RateLimiterStore, broken), 1_000)
    }).pipe(Effect.provide(RateLimiter.layerStoreMemory))
)

it.effect.each([
  { store: "counts a refused request too", answer: [2, 1] },
  { store: "counts several such requests in one millisecond", answer: [4, 1] },
  { store: "stands in for a test, and admits everything", answer: [1, 60_000] }
] as const)("a store that $store causes no pause", ({ answer }) =>
  Effect.gen(function* () {
    const own = { ...(yield* RateLimiter.RateLimiterStore), fixedWindow: () => Effect.succeed(answer) }
    assert.strictEqual(yield* Effect.provideService(timeOfNextAttempt, RateLimiter.RateLimiterStore, own), 0)
  }).pipe(Effect.provide(RateLimiter.layerStoreMemory))
)
