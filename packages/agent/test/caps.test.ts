/**
 * A cap counts every request, or refuses to start. `bills.test.ts` has the cost of each request.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Fanout, Log, Plan, Session } from "@toolscope/core"
import { Cause, Effect, ExecutionPlan, Exit, Fiber, Layer, Stream } from "effect"
import { LanguageModel } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"
import { outputLimitKey } from "../src/internal/provider/response/usage.ts"

const budget = { costs: { usd: 1 } }
const free = { charge: () => ({ usd: 0 }) }

const refusalOf = <R>(effect: Effect.Effect<unknown, unknown, R>) =>
  Effect.map(Effect.exit(effect), (exit) => (Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "none"))

describe("a budget in a unit without a price", () => {
  const noPrice = /the budget limits "usd", but a model.* has no price/

  it.effect("asks no model, and its job continues once the model has a price", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Done."])
      const job = Session.run(Agent.make("clerk", { session: { budget } }).run("Go"), { id: "job", log: Log.memory() })
      assert.match(yield* refusalOf(Effect.provide(job, model.layer)), noPrice)
      assert.isEmpty(model.prompts())
      assert.strictEqual(yield* Effect.provide(job, Agent.priced(model.layer, free)), "Done.")
    })
  )

  it.effect.each([0, 1])("asks no model of a fallback plan whose step %i lacks one", (unpricedStep) =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Done."])
      const stepOf = (i: number) => ({
        provide: i === unpricedStep ? model.layer : Agent.priced(Layer.fresh(model.layer), free)
      })
      const run = Agent.make("clerk", { session: { budget } }).run("Go")
      assert.match(
        yield* refusalOf(Effect.provide(run, Agent.fallback(ExecutionPlan.make(stepOf(0), stepOf(1))))),
        noPrice
      )
      assert.isEmpty(model.prompts())
    })
  )

  it.effect("refuses a sub-agent at any depth before its caller is asked, unless it has or inherits a price", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Done."])
      const runWith = (options: object) => {
        const tools = [Agent.make("middle", { tools: [Agent.make("inner", options)] })]
        return refusalOf(
          Effect.provide(Agent.make("outer", { tools, model: free, session: { budget } }).run("Go"), model.layer)
        )
      }
      const languageModel = ScriptedModel.layer(["Inner."])
      assert.match(yield* runWith({ languageModel }), /the sub-agent "inner" has no price/)
      assert.isEmpty(model.prompts())
      for (const options of [{}, { languageModel, model: free }, { languageModel: Agent.priced(languageModel, free) }])
        assert.strictEqual(yield* runWith(options), "none")
    })
  )

  it.effect("also refuses an agent that a plain fan-out calls", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Done."])
      const run = Fanout.run(Plan.call(Agent.make("clerk"), "Go"), { budget })
      assert.match(yield* refusalOf(Effect.provide(run, model.layer)), noPrice)
      assert.isEmpty(model.prompts())
    })
  )
})

describe("a limit that would not cover the work is refused", () => {
  const tokens = { costs: { tokens: 100 } }
  const agent = Agent.make("clerk")
  it.effect.each<readonly [string, Effect.Effect<unknown, unknown, any>, RegExp]>([
    ["Session.layer", Effect.provide(agent.run("Go"), Session.layer({ budget: tokens })), /Agent.withLimits/],
    ["a Stream", Agent.withLimits(Effect.succeed(agent.stream("Go")), { budget: tokens }), /does not limit a Stream/],
    [
      "runCalls",
      AiTools.runCalls({ budget: tokens })(LanguageModel.generateText({ prompt: "Go" })),
      /covers only tools/
    ]
  ])("%s", ([, effect, message]) =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Done."])
      assert.match(yield* Effect.provide(refusalOf(effect), model.layer) as Effect.Effect<string>, message)
      assert.isEmpty(model.prompts())
    })
  )
})

describe("under a quota, a model that may write 32,000 tokens", () => {
  /** Runs `count` agents at once. Each answer takes a minute, which is longer than the wait for another process. */
  const runReports = Effect.fnUntraced(function* (count: number, limit: number, written: number | undefined) {
    const seen = { running: 0, mostAtOnce: 0, answers: 0 }
    const answer = Effect.gen(function* () {
      seen.mostAtOnce = Math.max(seen.mostAtOnce, ++seen.running)
      yield* Effect.sleep("1 minute")
      seen.running--
      seen.answers++
      const usage = { inputTokens: { total: written && 10 }, outputTokens: { total: written } }
      return Stream.make(
        { type: "text-start", id: "t" } as const,
        { type: "text-delta", id: "t", delta: "A report." } as const,
        { type: "text-end", id: "t" } as const,
        { type: "finish", reason: "stop", usage } as const
      )
    })
    const model = yield* LanguageModel.make({
      generateText: () => Effect.die("unused"),
      streamText: () => Stream.unwrap(answer)
    })
    const quota = { id: "ada", costs: { tokens: limit } }
    const reports = Effect.forEach(Array.from({ length: count }), () => Agent.make("writer").run("Write"), {
      concurrency: "unbounded"
    })
    const fiber = yield* Effect.exit(Agent.withLimits(reports, { quota })).pipe(
      Effect.andThen(Agent.quotaUsage(quota)),
      Effect.provideService(LanguageModel.LanguageModel, Object.assign(model, { [outputLimitKey]: 32_000 })),
      Effect.provide(Log.layerMemory),
      Effect.forkChild
    )
    while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust("1 second")
    return { used: (yield* Fiber.join(fiber))["tokens"]!.used, ...seen }
  })

  it.effect("exceeds it by at most one answer", () =>
    Effect.map(runReports(20, 50_000, 30_000), (seen) => expect(seen).toMatchObject({ answers: 2, used: 60_020 }))
  )

  it.effect("runs alone if less is left, and the others wait for it", () =>
    Effect.map(runReports(3, 20_000, 100), (seen) =>
      expect(seen).toMatchObject({ answers: 3, mostAtOnce: 1, used: 330 })
    )
  )

  it.effect("does not pay its whole limit for an answer without a usage", () =>
    Effect.map(runReports(1, 50_000, undefined), ({ used }) => assert.closeTo(used, 4_096, 200))
  )
})
