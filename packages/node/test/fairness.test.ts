/**
 * Few calls of a fan-out wait at a rate limit, and owners take turns there.
 */
import { assert, describe, it } from "@effect/vitest"
import { Fanout, Log, Plan, Session } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import * as TestClock from "effect/testing/TestClock"
import { lawful, outcomesOf, toolOf } from "./guards.ts"

const perSecond = (limit: number, more: RateLimit.Options = {}) => RateLimit.tool({ limit, window: 1_000, ...more })
const perHost = perSecond(1, { key: ({ host }: { readonly host: string }) => host })
const service = () => ({ at: [] as Array<number> })
const calls = (n: number, tool: ReturnType<typeof toolOf>, host = "a") =>
  Plan.all(Arr.makeBy(n, () => Plan.settled(Plan.call(tool, { host }))))
const between = (min: number, max: number) => Random.nextIntBetween(min, max)

describe("the window in front of a limit", () => {
  it.effect("lets authorize stop a batch, however many tools share the limit", () =>
    Effect.gen(function* () {
      const sent = service()
      const tools = Arr.makeBy(10, (i) => toolOf(`mail${i}`, sent).pipe(perSecond(1, { key: "mail" })))
      const authorize = () => (sent.at.length < 3 ? "allow" : "deny")
      yield* lawful(Plan.all(tools.map((tool) => calls(4, tool))), { authorize, concurrency: 4 })
      assert.isAtLeast(sent.at.length, 3)
      assert.isAtMost(sent.at.length, 3 + 2 * 4)
    })
  )

  it.effect("holds back no call with another key, even behind a common limit", () =>
    Effect.gen(function* () {
      const Fetch = toolOf("fetch", service()).pipe(perHost, perSecond(100))
      const report = yield* lawful(Plan.all([calls(20, Fetch), calls(2, Fetch, "b")]), { concurrency: 2 })
      assert.deepStrictEqual(
        report.calls.slice(-3).map(({ settledAt }) => settledAt),
        [19_000, 0, 1_000]
      )
    })
  )

  it.effect("wastes no token of a limit that is larger than the window", () =>
    Effect.gen(function* () {
      const reached = service()
      yield* lawful(calls(30, toolOf("t", reached).pipe(perSecond(10))), { concurrency: 2 })
      assert.deepStrictEqual(
        reached.at,
        Arr.makeBy(30, (i) => 1_000 * Math.floor(i / 10))
      )
    })
  )

  it.effect("fails only the call whose key throws", () =>
    Effect.gen(function* () {
      const key = ({ host }: { readonly host: string }) => new URL(host).host
      const Fetch = toolOf("t", service()).pipe(perSecond(1, { key }))
      const report = yield* lawful(Plan.all([calls(3, Fetch, "https://a.test"), calls(1, Fetch)]), { concurrency: 1 })
      assert.deepStrictEqual(outcomesOf(report), ["Succeeded", "Succeeded", "Succeeded", "Failed"])
    })
  )

  it.effect.each(Arr.range(1, 25))("forgets no call among stacked limits, costs and deadlines: seed %i", (seed) =>
    Effect.gen(function* () {
      const groups = yield* Effect.forEach(
        Arr.range(0, 5),
        Effect.fnUntraced(function* (i) {
          const [millis, cents] = [yield* between(0, 1_500), yield* between(0, 1)]
          const tool = toolOf(`t${i}`, service(), () => Effect.sleep(millis), { cost: { cents } })
          const limited = tool.pipe(perHost, perSecond(2, { key: `api${yield* between(0, 1)}` }))
          const group = calls(yield* between(1, 6), limited, `host${yield* between(0, 2)}`)
          return i % 2 === 0 ? group : Plan.deadline(group, yield* between(1, 8_000))
        })
      )
      const report = yield* lawful(Plan.all(groups), {
        concurrency: yield* between(1, 3),
        budget: { costs: { cents: 99 } }
      })
      for (const { id, outcome } of report.calls) if (/^\/[024]/.test(id)) assert.strictEqual(outcome._tag, "Succeeded")
    }).pipe(Random.withSeed(seed))
  )
})

it.effect.each(Arr.range(1, 20))(
  "a newcomer waits one turn for each other owner, whatever their batches: seed %i",
  (seed) =>
    Effect.gen(function* () {
      const limit = perSecond(1, { key: "api" })
      const [Batch, reached] = [toolOf("batch", service()).pipe(limit), service()]
      const owners = yield* between(1, 3)
      for (const owner of Arr.range(1, owners)) {
        const batch = Fanout.run(calls(yield* between(10, 150), Batch), { concurrency: yield* between(1, 30) })
        const jobs = yield* between(0, 4)
        if (jobs === 0) yield* Effect.forkChild(batch)
        for (let job = 0; job < jobs; job++)
          yield* Effect.forkChild(Session.resumable(batch, `job-${owner}-${job}`, { owner: `user${owner}` }))
      }
      const arrival = yield* between(1, 5_000)
      yield* TestClock.adjust(arrival)
      const newcomer = yield* Effect.forkChild(Fanout.call(toolOf("one", reached).pipe(limit)))
      yield* TestClock.adjust((owners + 1) * 1_000)
      assert.lengthOf(reached.at, 1)
      yield* Fiber.join(newcomer)
    }).pipe(Random.withSeed(seed), Effect.provide(Log.layerMemory))
)
