/**
 * A rate limit never allows more starts than it says. An attempt that waits for its turn has not acted.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Promises from "@toolscope/promise"
import { RateLimit } from "@toolscope/node"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as RateLimiter from "effect/persistence/RateLimiter"
import * as TestClock from "effect/testing/TestClock"
import { callOf, lawful, many, messageOf, outcomesOf, promiseOf, reasonOf, toolOf } from "./guards.ts"

const second = { limit: 3, window: "1 second" } as const
const wide = { concurrency: 100 }
const failing = (millis: number) =>
  Plan.effect(Effect.andThen(Effect.sleep(millis), Effect.fail("no")), Contract.readOnly)

describe("a call that waits for a rate limit", () => {
  it.effect("starts in the order of arrival, and never exceeds the limit", () =>
    Effect.gen(function* () {
      const reached = { at: [] }
      const order: Array<string> = []
      const Tooled = Tool.guarded(toolOf("t", reached), (reach, params) =>
        Effect.andThen(
          Effect.sync(() => order.push((params as { host: string }).host)),
          reach
        )
      ).pipe(RateLimit.tool(second))
      const plan = Plan.all(Array.from({ length: 8 }, (_, i) => Plan.call(Tooled, { host: `h${i}` })))
      yield* lawful(plan, wide)
      assert.deepStrictEqual(reached.at, [0, 0, 0, 1_000, 1_000, 1_000, 2_000, 2_000])
      assert.deepStrictEqual(order, ["h0", "h1", "h2", "h3", "h4", "h5", "h6", "h7"])
    })
  )

  it.effect("is Cancelled without an effect when it is stopped, even if it is a promise tool", () =>
    Effect.gen(function* () {
      for (const tool of [toolOf("t", { at: [] }), promiseOf("p", { at: [] })]) {
        const limited: Tool.Any = RateLimit.tool(tool as Tool.Any, { limit: 1, window: "1 minute" })
        const plan = Plan.all({ ...many(5, Plan.call(limited as typeof tool, {})), z: failing(10) })
        const report = yield* lawful(plan, wide)
        assert.deepStrictEqual(outcomesOf(report).slice(1, 5), ["Cancelled", "Cancelled", "Cancelled", "Cancelled"])
        assert.deepStrictEqual(
          report.calls.slice(1).flatMap(({ effects }) => effects),
          []
        )
        assert.strictEqual(report.drainMillis, 0)
      }
    })
  )

  it.effect("uses no token when it is stopped, so that later calls do not wait for it", () =>
    Effect.gen(function* () {
      const reached: { at: Array<number> } = { at: [] }
      const Tooled = toolOf("t", reached).pipe(RateLimit.tool({ limit: 1, window: "1 second" }))
      const call = Plan.call(Tooled, {})
      const session = yield* Session.make()
      const planner = Effect.gen(function* () {
        // interrupt fifty calls every 100 ms
        for (let i = 0; i < 20; i++) {
          yield* Effect.forkChild(Effect.exit(session.replan(Plan.all(many(50, call)), wide)))
          yield* Effect.sleep(100)
        }
        return yield* session.replan(call)
      })
      const fiber = yield* Effect.forkChild(planner)
      yield* TestClock.adjust("1 hour")
      yield* Fiber.join(fiber)
      assert.deepStrictEqual(reached.at, [0, 1_000, 2_000])
    }).pipe(Effect.scoped)
  )

  it.effect("is refused if too many others are already waiting", () =>
    Effect.gen(function* () {
      const Tooled = toolOf("t", { at: [] }).pipe(RateLimit.tool({ limit: 1, window: 1_000, waiting: 2 }))
      const report = yield* lawful(Plan.all(many(5, Plan.call(Tooled, {}))), wide)
      assert.deepStrictEqual(outcomesOf(report), ["Succeeded", "Succeeded", "Succeeded", "Failed", "Failed"])
      assert.include(messageOf(report.calls[4]!), "2 attempts already wait for the rate limit t (1 per 1s)")
    })
  )

  it.effect("waits no longer than maxWait, and not at all if its turn cannot come by then", () =>
    Effect.gen(function* () {
      const reached = { at: [] }
      const Tooled = toolOf("t", reached).pipe(RateLimit.tool({ limit: 1, window: 1_000, maxWait: 2_500 }))
      const report = yield* lawful(Plan.all(many(6, Plan.call(Tooled, {}))), wide)
      assert.deepStrictEqual(reached.at, [0, 1_000, 2_000])
      assert.deepStrictEqual(outcomesOf(report).slice(3), ["Failed", "Failed", "Failed"])
      const settled = report.calls.slice(3).map(({ settledAt }) => settledAt)
      assert.deepStrictEqual(settled, [2_000, 2_000, 2_000])
    })
  )
})

describe("a call that does not wait for a rate limit", () => {
  it.effect("is refused at once, with the time after which a retry makes sense", () =>
    Effect.gen(function* () {
      const Tooled = toolOf("t", { at: [] }).pipe(RateLimit.tool({ ...second, onExceeded: "fail" }))
      const report = yield* lawful(Plan.all(many(4, Plan.call(Tooled, {}))), wide)
      assert.deepStrictEqual(outcomesOf(report), ["Succeeded", "Succeeded", "Succeeded", "Failed"])
      assert.deepInclude(reasonOf(report.calls[3]!), { _tag: "NotReached", retryAfterMillis: 1_000 })
      assert.deepStrictEqual(report.calls[3]!.effects, [])
    })
  )

  it.effect("is retried no earlier than that, and each retry uses a token", () =>
    Effect.gen(function* () {
      const reached: { at: Array<number> } = { at: [] }
      const busy = (n: number) => (n === 1 ? Effect.fail("busy") : Effect.succeed("did"))
      const Tooled = toolOf("t", reached, busy, { retry: 2 }).pipe(
        RateLimit.tool({ limit: 1, window: 1_000, onExceeded: "fail" })
      )
      const report = yield* lawful(Plan.call(Tooled, {}))
      // 100 ms after the failure there is no token yet
      assert.deepStrictEqual([callOf(report).outcome._tag, callOf(report).attempts], ["Succeeded", 3])
      const [first, second] = reached.at
      assert.strictEqual(first, 0)
      // Each pause is up to a quarter longer, at random.
      assert.isTrue(second! >= 1_000 && second! <= 1_250, String(second))
    })
  )
})

describe("a rate limit", () => {
  it.effect("is shared by calls with the same key: the name, a text, or one made from the parameters", () =>
    Effect.gen(function* () {
      const once = { limit: 1, window: "1 minute", onExceeded: "fail" } as const
      const run = (a: ReturnType<typeof plain>, b: typeof a, hosts: readonly [string, string]) =>
        Effect.map(
          lawful(Plan.all([a, b].map((tool, i) => Plan.settled(Plan.call(tool, { host: hosts[i]! }))))),
          outcomesOf
        )
      const plain = (name: string) => toolOf(name, { at: [] })
      const named = (name: string) => plain(name).pipe(RateLimit.tool(once))
      assert.deepStrictEqual(yield* run(named("n1"), named("n2"), ["a", "a"]), ["Succeeded", "Succeeded"])
      const one = named("n3")
      assert.deepStrictEqual(yield* run(one, one, ["a", "b"]), ["Succeeded", "Failed"])
      const shared = (name: string) => plain(name).pipe(RateLimit.tool({ ...once, key: "vendor" }))
      assert.deepStrictEqual(yield* run(shared("s1"), shared("s2"), ["a", "b"]), ["Succeeded", "Failed"])
      const byHost = plain("h").pipe(RateLimit.tool({ ...once, key: ({ host }: { host: string }) => host }))
      assert.deepStrictEqual(yield* run(byHost, byHost, ["a", "b"]), ["Succeeded", "Succeeded"])
      assert.deepStrictEqual(yield* run(byHost, byHost, ["c", "c"]), ["Succeeded", "Failed"])
    })
  )

  it.effect("is shared by all jobs, and by the calls outside them", () =>
    Effect.gen(function* () {
      const Limited = Tool.make("t", { contract: Contract.readOnly, handler: () => Effect.void }).pipe(
        RateLimit.tool({ limit: 2, window: "1 minute", onExceeded: "fail" })
      )
      const call = Effect.isSuccess(Fanout.call(Limited))
      const inJob = (id: string) => Session.run(call, { id, log: Log.memory() })
      assert.deepStrictEqual([yield* call, yield* inJob("a"), yield* inJob("b")], [true, true, false])
    })
  )

  it.effect("is not shared with another limit that has the same key", () =>
    Effect.gen(function* () {
      const reached: { at: Array<number> } = { at: [] }
      const Tooled = toolOf("twice", reached).pipe(
        RateLimit.tool({ limit: 2, window: "1 second" }),
        RateLimit.tool({ limit: 5, window: "10 seconds" })
      )
      yield* lawful(Plan.all(many(7, Plan.call(Tooled, {}))), wide)
      assert.deepStrictEqual(reached.at, [0, 0, 1_000, 1_000, 2_000, 10_000, 10_000])
    })
  )

  it.effect("is shared by calls with the same store, if the context has one", () =>
    Effect.gen(function* () {
      const Tooled = toolOf("t", { at: [] }).pipe(RateLimit.tool({ limit: 1, window: "1 hour", onExceeded: "fail" }))
      const run = Effect.map(lawful(Plan.settled(Plan.call(Tooled, {})), {}, 10), outcomesOf)
      const twice = Effect.zip(run, run)
      assert.deepStrictEqual(yield* twice, [["Succeeded"], ["Failed"]])
      const own = yield* Layer.build(RateLimiter.layerStoreMemory)
      assert.deepStrictEqual(yield* Effect.provide(twice, own), [["Succeeded"], ["Failed"]])
    })
  )
})

describe("a store that cannot be used", () => {
  const broken = RateLimiter.RateLimiterStore.of({
    fixedWindow: () =>
      Effect.fail(
        new RateLimiter.RateLimiterError({ reason: new RateLimiter.RateLimitStoreError({ message: "no redis" }) })
      )
  } as never)

  it.effect("makes the limit refuse every call or none, depending on the options", () =>
    Effect.gen(function* () {
      for (const [onStoreError, expected] of [
        ["fail", "Failed"],
        ["allow", "Succeeded"]
      ] as const) {
        const Tooled = toolOf("t", { at: [] }).pipe(RateLimit.tool({ ...second, onStoreError }))
        const report = yield* lawful(Plan.call(Tooled, {})).pipe(
          Effect.provideService(RateLimiter.RateLimiterStore, broken)
        )
        assert.strictEqual(callOf(report).outcome._tag, expected)
        if (expected === "Failed") assert.include(messageOf(callOf(report)), "cannot be used: no redis")
      }
    })
  )
})

it("a rate limit refuses all wrong options at once, before anything starts", () => {
  const wrong = { limit: 0, window: "soon", algorithm: "leaky", onExceeded: "wait", waiting: 0.5 } as never
  assert.throws(
    () => RateLimit.tool(toolOf("t", { at: [] }), wrong),
    'RateLimit.tool: limit: expected a whole number, 1 or more, got 0; window: expected a duration above 0, and finite, got "soon"; algorithm: expected "fixed-window" or "token-bucket", got "leaky"; onExceeded: expected "delay" or "fail", got "wait"; waiting: expected a whole number, 1 or more, got 0.5'
  )
  assert.throws(() => RateLimit.tool(second)({ name: "t" } as never), "expected a tool")
})

it("a rate limit also applies to tools of @toolscope/promise", async () => {
  const tick = RateLimit.tool({ limit: 2, window: "1 hour", onExceeded: "fail" })(
    Promises.tool({ name: "promised", contract: { effect: "additive" }, execute: () => 1 })
  )
  const plan = Promises.all([0, 1, 2].map(() => Promises.settled(Promises.call(tick, {}))))
  const report = await Promises.run(plan, { tools: [tick] })
  assert.deepStrictEqual(
    report.calls.map(({ outcome }) => outcome),
    ["Succeeded", "Succeeded", "Failed"]
  )
  assert.deepInclude(report.calls[2]!.error, { _tag: "NotReached" })
})

it.effect("on 150 random plans, no limit is exceeded, and calls that did not start have no effect", () =>
  Effect.gen(function* () {
    let seed = 7
    const int = (n: number) => {
      seed = (Math.imul(seed, 1_103_515_245) + 12_345) & 0x7fffffff
      return (seed >>> 8) % n
    }
    for (let round = 0; round < 150; round++) {
      const [limit, window] = [1 + int(4), 50 * (1 + int(4))]
      const algorithm = int(2) === 0 ? "fixed-window" : "token-bucket"
      const reached: { at: Array<number> } = { at: [] }
      const ends = (n: number) => (n % 3 === 0 ? Effect.fail("no") : Effect.succeed(n))
      const options = { retry: int(3), timeout: 50 + int(500) }
      const Tooled = toolOf("t", reached, ends, options).pipe(
        RateLimit.tool({ limit, window, algorithm }),
        // each attempt arrives at another time
        Tool.guarded((reach, params) => Effect.andThen(Effect.sleep(Number((params as { host: string }).host)), reach))
      )
      const calls = Object.fromEntries(
        Array.from({ length: 1 + int(12) }, (_, i) => [`c${i}`, Plan.call(Tooled, { host: `${int(300)}` })])
      )
      const plan: Plan.Plan<unknown, unknown> = [
        Plan.all(calls),
        Plan.quorum(1, calls),
        Plan.deadline(Plan.all(calls), 1 + int(400))
      ][int(3)]!
      const report = yield* lawful(plan, wide).pipe(Effect.provide(RateLimiter.layerStoreMemory, { local: true }))
      for (let i = 0; i < reached.at.length; i++) {
        const inWindow = reached.at.filter((at) => at >= reached.at[i]! && at < reached.at[i]! + window)
        assert.isBelow(inWindow.length, 2 * limit, `round ${round}`)
        // over a longer time, the rate equals the limit
        const elapsed = reached.at[i]! - reached.at[0]!
        assert.isAtMost(i + 1, limit * (1 + Math.floor(elapsed / window) + 1), `round ${round}`)
      }
      const begun = report.calls.filter(({ effects }) => effects.length > 0).length
      assert.isAtMost(begun, reached.at.length)
      if (reached.at.length === 0) assert.notInclude(outcomesOf(report), "Unknown")
    }
  }).pipe(Effect.scoped)
)

describe("a service that asks for a pause", () => {
  const busy = (free: number, reached: { at: Array<number> }, name = "t") =>
    Tool.fromPromise(name, {
      contract: Contract.readOnly,
      retry: 2,
      execute: async () => {
        const now = clock.currentTimeMillisUnsafe()
        reached.at.push(now)
        if (now < free) throw Object.assign(new Error("429"), { retryAfterMillis: free - now })
        return "did"
      }
    })
  let clock: Clock.Clock

  it.effect("is left alone by all sessions of the process, and by all tools that share the key", () =>
    Effect.gen(function* () {
      clock = yield* Clock.Clock
      const reached = { at: [] as Array<number> }
      const limited = (name: string) => RateLimit.tool(busy(5_000, reached, name), { key: "api" })
      const request = (name: string) => lawful(Plan.all(many(3, Plan.call(limited(name), {}))))
      const first = yield* Effect.forkChild(lawful(Plan.call(limited("a"), {})))
      yield* Effect.yieldNow
      const others = yield* Effect.all([request("a"), request("b"), Fiber.join(first)], { concurrency: "unbounded" })
      assert.deepStrictEqual(new Set(others.flatMap(outcomesOf)), new Set(["Succeeded"]))
      const later = reached.at.filter((time) => time > 0)
      assert.strictEqual(later.length, 7)
      for (const time of later) assert.isTrue(time >= 5_000 && time <= 6_250, String(time))
      assert.isAbove(new Set(later).size, 3)
    })
  )

  it.effect("is not waited for if the pause is longer than maxWait, and the model learns how long it is", () =>
    Effect.gen(function* () {
      clock = yield* Clock.Clock
      const reached = { at: [] as Array<number> }
      const limited = RateLimit.tool(busy(60_000, reached), { key: "long" })
      yield* lawful(Plan.settled(Plan.call(limited, {})), {}, 1_000)
      const report = yield* lawful(Plan.settled(Plan.call(limited, {})), {}, 1_000)
      assert.deepInclude(reasonOf(callOf(report)), { _tag: "NotReached", retryAfterMillis: 59_000 })
      assert.deepStrictEqual(reached.at, [0])
    })
  )
})
