import { assert, describe } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Effect, ExecutionPlan, Stream } from "effect"
import { LanguageModel } from "effect/ai"
import { down } from "../office.ts"
import { calling, direct, dollars, each, Echo, errorOf, jobs, reading, six, test } from "./desk.ts"

const oneSlot = Agent.withLimits({ modelConcurrency: 1 })

describe("modelConcurrency", () => {
  test("counts the requests of agents at any depth, and direct ones", function* ({ modelAt }) {
    const seen = { now: 0, most: 0 }
    const begin = Effect.sync(() => (seen.most = Math.max(seen.most, ++seen.now)))
    const end = Effect.sync(() => seen.now--)
    const counting = LanguageModel.layerProviderTransformer({
      generateText: (request) => Effect.ensuring(Effect.andThen(begin, request), end),
      streamText: (request) => Stream.ensuring(Stream.onStart(request, begin), end)
    })
    const all = Effect.all([jobs(calling("lead", calling("deputy", Echo)).run, 6), each(direct)], { concurrency: 2 })
    const results = yield* all.pipe(Effect.provide([counting, modelAt(1)]), Agent.withLimits({ modelConcurrency: 2 }))
    assert.deepStrictEqual([results, seen.most], [[six, six], 2])
  })

  test("times out neither a model nor a tool while its request waits", function* () {
    assert.deepStrictEqual(yield* oneSlot(jobs(Agent.make("a", { model: { timeout: 150, retries: 0 } }).run, 6)), six)
    for (const ask of [direct, Echo.run, (x: string) => Session.resumable(Echo.run(x), `inner/${x}`)])
      assert.deepStrictEqual(yield* oneSlot(each((x) => Fanout.call(reading(ask(x), { timeout: 150 })), 6)), six)
  })

  test("still times out a tool whose other request hangs", function* ({ provider }) {
    provider.trouble = (text) => ({ text, after: "1 hour" })
    const { message } = yield* errorOf(oneSlot(Fanout.call(reading(each(direct), { timeout: 150 }))))
    assert.include(message, "150 ms")
  })

  test("lets no request wait for itself", function* () {
    const instructions = () => Effect.as(Effect.orDie(Echo.run("rules")), "none")
    assert.deepStrictEqual(yield* oneSlot(each(Agent.make("a", { instructions }).run)), six)
    yield* oneSlot(Stream.runForEach(LanguageModel.streamText({ prompt: "x" }), () => Echo.run("y")))
  })

  test("holds no slot while a tool that needs it has the permit", function* () {
    const session = yield* Session.make({ limits: { concurrency: 1 } })
    const Ask = reading(direct("c"))
    const later = Tool.composite("later", { tools: [Ask], handler: () => Effect.delay(Fanout.call(Ask), 20) })
    const plan = Plan.all([Plan.call(Echo, "b"), Plan.call(later, {})])
    const both = Effect.all([each(direct, 2, ["x", "y"]), session.fanout(plan)], { concurrency: 2 })
    assert.deepStrictEqual((yield* Effect.timeout(oneSlot(both), "1 minute"))[1], ["b", "c"])
  })
})

describe("onEvent", () => {
  test("names agent, depth, job and spending, also in a replay, which costs nothing", function* () {
    const seen: Array<string> = []
    const batch = Agent.withLimits(jobs(calling("lead", Echo).run, 1, ["x"]), {
      onEvent: async ({ _tag }, { agent, depth, job, spent }) => {
        await new Promise((resolve) => setTimeout(resolve, 1_000))
        if (_tag === "Ended" || _tag === "Text") seen.push(`${job} ${agent} ${depth} ${spent["tokens"]}`)
      }
    })
    yield* Effect.andThen(batch, batch)
    assert.deepStrictEqual(seen, ["x echo 1 30", "x lead 0 45", "x lead 0 0"])
  })

  test("lets a fallback take over after a broken answer", function* ({ modelAt }) {
    const breaking = ScriptedModel.layer([{ text: "half" }])
    let breaks = 1
    const cut = LanguageModel.layerProviderTransformer({
      generateText: (request) => request,
      streamText: (request) =>
        breaks-- > 0
          ? Stream.concat(
              Stream.takeUntil(request, ({ type }) => type === "text-delta"),
              Stream.fail(down.fail)
            )
          : request
    })
    const models = Agent.fallback(ExecutionPlan.make({ provide: breaking }, { provide: modelAt(1) }))
    assert.strictEqual(
      yield* Echo.run("x").pipe(Agent.withLimits({ onEvent: () => {} }), Effect.provide([models, cut])),
      "x"
    )
  })

  test("changes no result if it throws, and no suspension", function* ({ mailing, mails, warnings }) {
    const job = jobs(calling("clerk", mailing(1, { approval: "always" })).run, 1, ["x"])
    const watched = Agent.withLimits(job, { onEvent: () => assert.fail("broken") })
    const { questions } = yield* errorOf(watched)
    yield* Session.answer(yield* Log.Current, "x", questions[0].id, true)
    assert.deepStrictEqual([yield* watched, mails], [["x"], ["x"]])
    assert.include(warnings.join(), "onEvent")
  })
})

describe("a mistake", () => {
  const wrong: ReadonlyArray<readonly [unknown, string]> = [
    [undefined, "options must be an object"],
    [{ concurrency: 2 }, "there is no option concurrency"],
    [{ budget: { usd: 1 } }, "it takes only costs"],
    [{ budget: null }, "it takes only costs"],
    [{ budget: { costs: undefined } }, "write the budget as"],
    [{ budget: { costs: { usd: NaN } } }, "write the budget as"],
    [{ budget: { costs: { eur: 1 } } }, 'no price in "eur"'],
    [{ modelConcurrency: "2" }, "a whole number above 0"],
    [{ modelConcurrency: 0 }, "a whole number above 0"],
    [{ drain: "soon" }, "drain: "],
    [{ onEvent: true }, "onEvent must be a function"]
  ]
  test("in the options is refused before any request, and no job stores it", function* ({ asked }) {
    const batch = jobs((x) => Effect.orElseSucceed(Echo.run(x), () => "skipped"))
    for (const [options, words] of wrong)
      for (const work of [batch, Effect.ignore(direct("x"))]) {
        const error = yield* errorOf(Agent.withLimits(work, options as never))
        assert.instanceOf(error, TypeError)
        assert.include(error.message, words)
      }
    assert.isEmpty(asked)
    assert.deepStrictEqual(yield* batch, six)
  })

  test("of place is refused: in a job, in its tools, and on a Stream", function* () {
    const refusal = Effect.map(errorOf(oneSlot(Echo.run("x"))), String)
    assert.include(yield* Session.resumable(refusal, "a"), "put it outside")
    assert.include(String(yield* Session.resumable(Fanout.call(reading(refusal)), "b")), "put it outside")
    assert.throws(() => oneSlot(Echo.stream("x") as never), "run the Stream inside it")
  })

  test("that lets a reply escape is refused, but a mere observer is not", function* () {
    const chat = yield* Chat.make({ host: Chat.local(SqliteLog.make(":memory:")), tools: [] })
    assert.include(String(yield* errorOf(oneSlot(chat.send("7", "x")))), "does not follow chat.send")
    assert.include(String(yield* errorOf(oneSlot(chat.regenerate("7")))), "does not follow chat.regenerate")
    assert.include(String(yield* errorOf(oneSlot(chat.answer("7", "q", true)))), "does not follow chat.answer")
    assert.include(String(yield* errorOf(oneSlot(chat.deny("7", "q")))), "does not follow chat.deny")
    assert.strictEqual(yield* Agent.withLimits(chat.send("7", "x"), { onEvent: () => {} }), 1)
  })

  test("of trusting the budget of Session.layer is refused, and the error names the operator", function* () {
    const budgeted = Effect.provide(Echo.run("x"), Session.layer({ budget: { calls: 2 } }))
    yield* Effect.provide(Echo.run("x"), Session.layer({}))
    yield* dollars(1)(budgeted)
    assert.include(String(yield* errorOf(budgeted)), "put Agent.withLimits({ budget }) around")
  })
})
