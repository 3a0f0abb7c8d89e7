/**
 * The cost of a request at each of its exits: for a session, for `Agent.withLimits`, and for a direct call under it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Log } from "@toolscope/core"
import { Effect, ExecutionPlan, Fiber, Layer, Logger, Stream } from "effect"
import { AiError, LanguageModel, type Response } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"

type Parts = Stream.Stream<Response.StreamPartEncoded, AiError.AiError>

const modelOf = (parts: Parts) =>
  Layer.effect(
    LanguageModel.LanguageModel,
    LanguageModel.make({ generateText: () => Effect.die("unused"), streamText: () => parts })
  )
const failing = (reason: AiError.AiErrorReason): Parts =>
  Stream.fail(AiError.make({ module: "test", method: "streamText", reason }))
const finish = (input?: number, output?: number): Parts =>
  Stream.make({
    type: "finish",
    reason: "stop",
    usage: { inputTokens: { total: input }, outputTokens: { total: output } }
  })
const opened: Parts = Stream.make({ type: "response-metadata", id: "r" })
const said: Parts = Stream.make(
  { type: "text-start", id: "t" } as const,
  { type: "text-delta", id: "t", delta: "four" } as const,
  { type: "text-end", id: "t" } as const
)
const outage = failing(new AiError.InternalProviderError({ description: "gone" }))
const overload = failing(new AiError.InternalProviderError({ description: "Overloaded" }))

/** 100 tokens by the estimate. */
const prompt = "four".repeat(100)
const price = {
  ceiling: { cents: 500 },
  charge: (usage: { inputTokens: number; outputTokens: number }) => ({ cents: usage.inputTokens + usage.outputTokens })
}
const budget = { costs: { cents: 10_000 } }
const options = { prompt, tools: [], declares: { plans: false }, model: { retries: 0 } }

const inVirtualTime = <A, E>(effect: Effect.Effect<A, E, LanguageModel.LanguageModel>, model: Layer.Layer<any>) =>
  Effect.gen(function* () {
    const warnings: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])
    const fiber = yield* Effect.forkChild(Effect.provide(effect, [Agent.priced(model, price), logger]))
    yield* TestClock.adjust("3 minutes")
    return { value: yield* Fiber.join(fiber), warnings }
  })

/** The free agent at the end makes an event that shows the sum. */
const spentUnderLimits = (effect: Effect.Effect<unknown, unknown, LanguageModel.LanguageModel>) =>
  Effect.suspend(() => {
    let cents = 0
    const free = Agent.priced(ScriptedModel.layer(["Done."]), { charge: () => ({ cents: 0 }) })
    return Effect.exit(effect).pipe(
      Effect.andThen(Effect.provide(Agent.run(options), free)),
      Agent.withLimits({ budget, onEvent: (_, { spent }) => void (cents = spent["cents"] ?? 0) }),
      Effect.map(() => cents)
    )
  })

const direct = Effect.timeout(Stream.runDrain(LanguageModel.streamText({ prompt })), "2 minutes")

const exits: ReadonlyArray<readonly [string, Layer.Layer<any>, inSession: number, underLimits: number]> = [
  ["reports its tokens", modelOf(Stream.concat(said, finish(7, 2))), 9, 9],
  ["fails after it has reported its tokens", modelOf(Stream.concat(finish(7, 2), outage)), 9, 9],
  ["reports a usage of zero", modelOf(Stream.concat(said, finish(0, 0))), 101, 101],
  ["is scripted to be free", ScriptedModel.layer([{ text: "four", tokens: { input: 0, output: 0 } }]), 0, 0],
  ["reports no usage", modelOf(Stream.concat(said, finish())), 500, 500],
  ["times out in silence", modelOf(Stream.never), 500, 500],
  ["breaks off before its first word", modelOf(Stream.concat(opened, outage)), 100, 100],
  ["breaks off later", modelOf(Stream.concat(said, outage)), 101, 101],
  ["meets an overload before its first word", modelOf(Stream.concat(opened, overload)), 500, 0],
  ["meets an overload later", modelOf(Stream.concat(said, overload)), 101, 101],
  ["is never accepted", modelOf(outage), 500, 0],
  ["is refused inside its stream", modelOf(Stream.concat(opened, failing(new AiError.RateLimitError({})))), 500, 0]
]

for (const [how, model, inSession, underLimits] of exits)
  describe(`a request that ${how}`, () => {
    it.effect(`costs a session ${inSession}`, () =>
      Effect.gen(function* () {
        const { value, warnings } = yield* inVirtualTime(Agent.run({ ...options, session: { budget } }), model)
        assert.strictEqual(value.usage["cents"]!.used, inSession)
        assert.isEmpty(warnings)
      })
    )

    for (const [path, effect] of Object.entries({ "an agent": Agent.run(options), "a direct call": direct }))
      it.effect(`costs the limits around ${path} ${underLimits}`, () =>
        Effect.gen(function* () {
          const { value, warnings } = yield* inVirtualTime(spentUnderLimits(effect), model)
          assert.strictEqual(value, underLimits)
          assert.lengthOf(warnings, how === "reports no usage" ? 1 : 0)
        })
      )
  })

it.effect("a request that is stopped costs a session its ceiling, as a timeout does", () =>
  Effect.gen(function* () {
    const agent = Agent.run({ ...options, session: { budget: { ...budget, wallClock: "1 second" } } })
    const { value } = yield* inVirtualTime(agent, modelOf(Stream.concat(said, Stream.never)))
    assert.strictEqual(value.usage["cents"]!.used, 500)
  })
)

it.effect("a usage of zero neither warns nor invents tokens without a budget", () =>
  Effect.gen(function* () {
    const { value, warnings } = yield* inVirtualTime(Agent.run(options), modelOf(Stream.concat(said, finish(0, 0))))
    assert.deepStrictEqual([value.tokens, warnings], [{ input: 0, output: 0 }, []])
  })
)

it.effect("a usage of zero costs the charge for no tokens if that exceeds the estimate", () =>
  Effect.gen(function* () {
    const model = Agent.priced(modelOf(Stream.concat(said, finish(0, 0))), {
      charge: ({ inputTokens }) => ({ cents: inputTokens || 300 })
    })
    const { value, warnings } = yield* inVirtualTime(spentUnderLimits(Effect.provide(Agent.run(options), model)), model)
    assert.deepStrictEqual([value, warnings], [300, []])
  })
)

const underQuota = (effect: Effect.Effect<unknown, unknown, LanguageModel.LanguageModel>) =>
  Effect.exit(effect).pipe(
    Agent.withLimits({ quota: { id: "ada", ...budget } }),
    Effect.andThen(Agent.quotaUsage({ id: "ada", ...budget })),
    Effect.map((usage) => usage["cents"]!.used),
    Effect.provide(Log.layerMemory)
  )

it.effect("a usage of zero costs a quota its reservation, or a higher estimate", () =>
  Effect.gen(function* () {
    const model = modelOf(Stream.concat(said, finish(0, 0)))
    const short = yield* inVirtualTime(underQuota(Agent.run(options)), model)
    const long = yield* inVirtualTime(underQuota(Agent.run({ ...options, prompt: prompt.repeat(9) })), model)
    assert.deepStrictEqual([short.value, long.value], [500, 901])
  })
)

for (const [how, parts] of Object.entries({
  "reports no usage": Stream.concat(said, finish()),
  "times out": Stream.never
}))
  it.effect(`a model that ${how} pays an inherited ceiling only if it is not free`, () =>
    Effect.gen(function* () {
      const roundsDown = ({ inputTokens }: { inputTokens: number }) => ({ cents: Math.floor(inputTokens / 1_000) })
      for (const [charge, cents] of [
        [() => ({ cents: 0 }), 0],
        [roundsDown, 500]
      ] as const) {
        const model = Agent.priced(modelOf(parts), { charge })
        const agent = Effect.provide(Agent.run({ ...options, model: { ...price, retries: 0 } }), model)
        assert.strictEqual((yield* inVirtualTime(spentUnderLimits(agent), model)).value, cents)
        assert.strictEqual((yield* inVirtualTime(underQuota(agent), model)).value, cents)
      }
    })
  )

describe("a summary", () => {
  const long = [
    { role: "user", content: "I am Ada. ".repeat(100) },
    { role: "user", content: "Who?" }
  ] as const
  const writer = ScriptedModel.layer(["Ada."])
  const at = (cents: number, model: Layer.Layer<LanguageModel.LanguageModel>) =>
    Agent.priced(model, { charge: () => ({ cents }) })
  const withFallback = Agent.fallback(
    ExecutionPlan.make({ provide: at(50, modelOf(outage)) }, { provide: at(70, writer) })
  )

  // each scripted answer has 15 tokens
  for (const [whose, languageModel, cents] of [
    ["its own model", at(50, writer), 65],
    ["the model that has taken over", withFallback, 85],
    ["the agent's model, if its own has none", writer, 30]
  ] as const)
    it.effect(`pays the price of ${whose}`, () =>
      Effect.gen(function* () {
        const shorten = Agent.summarize({ above: 1_000, languageModel })
        const agent = Agent.run({ ...options, prompt: long, shorten, session: { budget } })
        const inSession = yield* inVirtualTime(agent, ScriptedModel.layer(["You."]))
        const underLimits = yield* inVirtualTime(spentUnderLimits(agent), ScriptedModel.layer(["You."]))
        assert.deepStrictEqual([inSession.value.usage["cents"]!.used, underLimits.value], [cents, cents])
      })
    )
})
