/**
 * Money and tokens are counted on every path: in sub-agents, in summaries, and for answers that never end.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { LanguageModel } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"
import { suspendedBy } from "./chats.ts"
import { calls, resultsOf } from "./support.ts"

const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.succeed("a page") })
const model = { ceiling: { usd: 1 }, charge: ({ inputTokens }: { inputTokens: number }) => ({ usd: inputTokens }) }
const session = { budget: { costs: { usd: 10_000 } } }
const study = calls(["1", "study", { task: "Study" }])
const long = { text: "Studied.", tokens: { input: 1_000, output: 100 } }

const Study = Agent.asTool("study", { tools: [Read] })
const Inner = Agent.asTool("inner", { tools: [Read] })
const parameters = Schema.Struct({ task: Schema.String })
const paths = {
  "a sub-agent": Study,
  "a sub-agent in a tool made of tools": Tool.composite("study", {
    tools: [Inner],
    parameters,
    handler: (params) => Effect.orDie(Fanout.call(Inner, params))
  }),
  "an agent in a handler": Tool.make("study", {
    contract: Contract.readOnly,
    parameters,
    handler: () => Effect.asVoid(Effect.orDie(Agent.run({ prompt: "Study", tools: [] })))
  })
}

for (const [path, tool] of Object.entries(paths))
  describe(path, () => {
    it.effect("pays the price of the inherited model, and counts in tokens and Spent", () =>
      Effect.gen(function* () {
        const events = yield* Stream.runCollect(Agent.stream({ prompt: "Go", tools: [tool], model, session }))
        const spent = events.flatMap((event) => (event._tag === "Spent" && event.path === "/" ? [event] : []))
        assert.deepStrictEqual(
          spent.map(({ tokens, usage }) => [tokens.input, tokens.output, usage["usd"]!.used]),
          [
            [1_010, 105, 1_010],
            [1_020, 110, 1_020]
          ]
        )
      }).pipe(Effect.provide(ScriptedModel.layer([study, long, "Done."])))
    )

    it.effect("counts once after a restart, without a budget", () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const Pay = Tool.make("pay", {
          contract: Contract.irreversible,
          approval: "always",
          handler: () => Effect.void
        })
        const run = Session.run(Agent.run({ prompt: "Go", tools: [tool, Pay] }), { id: "s", log })
        const [question] = suspendedBy(yield* Effect.flip(run))
        yield* Session.answer(log, "s", question!.id, true)
        for (const end of [yield* run, yield* run]) assert.deepStrictEqual(end.tokens, { input: 1_030, output: 115 })
      }).pipe(Effect.provide(ScriptedModel.layer([study, long, calls(["2", "pay"]), "Done."])))
    )
  })

describe("a sub-agent", () => {
  const run = (Sub: typeof Study, script: ScriptedModel.Script) =>
    Effect.provide(Agent.run({ prompt: "Go", tools: [Sub], model, session }), ScriptedModel.layer(script))
  const finding = { text: "It is on page 4.", calls: [{ call: "read" }] }

  it.effect("counts the turns before and after its own suspension once", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const tools = [Agent.asTool("study", { tools: [Read], fanout: { approval: "always" } })]
      const run = Session.run(Agent.run({ prompt: "Go", tools }), { id: "s", log })
      const [question] = suspendedBy(yield* Effect.flip(run))
      yield* Session.answer(log, "s", question!.id, true)
      for (const end of [yield* run, yield* run]) assert.deepStrictEqual(end.tokens, { input: 1_030, output: 115 })
    }).pipe(Effect.provide(ScriptedModel.layer([study, finding, long, "Done."])))
  )

  it.effect("with another model does not pay the price of its caller", () =>
    Effect.gen(function* () {
      const Sub = Agent.asTool("study", {
        tools: [],
        languageModel: ScriptedModel.layer([long]),
        model: { charge: () => ({ usd: 0 }) }
      })
      const { tokens, usage } = yield* run(Sub, [study, "Done."])
      assert.deepStrictEqual([tokens.input, usage["usd"]!.used], [1_020, 20])
    })
  )

  it.effect("keeps its own budget of tokens under an inherited price in money", () =>
    Effect.gen(function* () {
      const Sub = Agent.asTool("study", { tools: [Read], session: { budget: { costs: { tokens: 15 } } } })
      const { error } = resultsOf(yield* run(Sub, [study, finding, "Done."]))["1"]!.result
      assert.deepStrictEqual(error, { _tag: "NoAnswer", end: "BudgetExceeded", written: finding.text })
    })
  )

  it.effect("hands over what it has written if it times out", () =>
    Effect.gen(function* () {
      const Sub = Agent.asTool("study", { tools: [Read], totalTimeout: "1 second" })
      const fiber = yield* Effect.forkChild(run(Sub, [study, finding, { text: "", after: "1 minute" }, "Done."]))
      yield* TestClock.adjust("5 seconds")
      assert.strictEqual(resultsOf(yield* Fiber.join(fiber))["1"]!.result.written, finding.text)
    })
  )
})

describe("an answer without its usage", () => {
  const words = Stream.make(
    { type: "text-start", id: "t" } as const,
    { type: "text-delta", id: "t", delta: "word".repeat(500) } as const
  )
  const writing = (rest: Stream.Stream<never>) =>
    Layer.effect(
      LanguageModel.LanguageModel,
      LanguageModel.make({ generateText: () => Effect.never, streamText: () => Stream.concat(words, rest) })
    )
  const options = { tools: [], declares: { plans: false }, session: { budget: { costs: { tokens: 10_000 } } } }
  const prompt = "four".repeat(100)

  for (const [how, rest] of [
    ["times out", Stream.never],
    ["breaks off", Stream.empty]
  ] as const)
    it.effect(`is charged by an estimate if it ${how}`, () =>
      Effect.gen(function* () {
        const fiber = yield* Effect.forkChild(Agent.run({ ...options, prompt, model: { retries: 0 } }))
        yield* TestClock.adjust("3 minutes")
        const { _tag, tokens, usage } = yield* Fiber.join(fiber)
        assert.deepStrictEqual([_tag, tokens, usage["tokens"]!.used], ["ModelFailed", { input: 100, output: 500 }, 600])
      }).pipe(Effect.provide(writing(rest)))
    )

  it.effect("is charged by an estimate if it is stopped, also after a restart", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const run = Session.run(Agent.run({ ...options, chat: true }), { id: "s", log })
      yield* Agent.send(log, "s", prompt)
      const fiber = yield* Effect.forkChild(Effect.provide(run, writing(Stream.never)))
      yield* TestClock.adjust("1 second")
      yield* Fiber.interrupt(fiber)
      yield* Agent.send(log, "s", "Shorter")
      const { tokens, usage } = yield* Effect.provide(run, ScriptedModel.layer(["Short."]))
      assert.deepStrictEqual([tokens, usage["tokens"]!.used], [{ input: 110, output: 505 }, 615])
    })
  )
})

it.effect("a summary counts even if the answer after it fails", () =>
  Effect.gen(function* () {
    const prompt = [
      { role: "user", content: "I am Ada. ".repeat(100) },
      { role: "user", content: "Who?" }
    ] as const
    const agent = Agent.run({ prompt, tools: [], shorten: Agent.summarize({ above: 1_000 }), model: { retries: 0 } })
    const fiber = yield* Effect.forkChild(
      Effect.provide(agent, ScriptedModel.layer([long, { text: "", after: "1 hour" }]))
    )
    yield* TestClock.adjust("3 minutes")
    const { _tag, tokens } = yield* Fiber.join(fiber)
    assert.deepStrictEqual([_tag, tokens.output], ["ModelFailed", 100])
  })
)
