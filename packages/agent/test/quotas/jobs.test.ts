/**
 * A quota caps jobs across executions. Each answer costs one dollar, unless a test gives it another price.
 */
import { assert, describe } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Attempt, CallError, Fanout, Log, Session, Tool } from "@toolscope/core"
import { extendStore, storeOf } from "@toolscope/core/internal/shared/store"
import { Effect, Fiber, Layer, Stream } from "effect"
import { AiError, LanguageModel, Prompt } from "effect/ai"
import { calling, direct, Echo, errorOf, jobs, reading, six, test, type Work } from "../pipelines/desk.ts"

const quotaOf = (usd: number, id = "ada") => ({ id, costs: { usd } })
const under = (usd: number) => Agent.withLimits({ quota: quotaOf(usd) })
const usage = Effect.map(Agent.quotaUsage(quotaOf(0)), ({ usd }) => [usd!.used, usd!.reserved])
const aiError = (reason: AiError.AiErrorReason) => AiError.make({ module: "test", method: "ask", reason })
const at = (price: Agent.Price, script: ScriptedModel.Script = ["Done."]) =>
  Agent.priced(ScriptedModel.layer(script), price)
const upToThree = { ceiling: { usd: 3 }, charge: () => ({ usd: 1 }) }

describe("a quota", () => {
  test("outlasts its execution, and a top-up continues the same jobs", function* ({ asked }) {
    yield* under(4)(jobs(Echo.run, 3, ["x"]))
    const error = yield* errorOf(under(4)(jobs(Echo.run)))
    assert.instanceOf(error, Agent.LimitExceeded)
    assert.deepInclude(error, { quota: "ada", unit: "usd", limit: 4, used: 4, spent: { usd: 3, tokens: 45 } })
    assert.strictEqual(error.message, 'the quota "ada" cannot pay for the next call: 4 of 4 usd spent')
    assert.deepStrictEqual(yield* under(7)(jobs(Echo.run)), six)
    // a replay is free
    assert.deepStrictEqual(yield* under(0)(jobs(Echo.run)), six)
    assert.deepStrictEqual([asked.length, yield* usage], [7, [7, 0]])
  })

  test("shows every unit of a new id, with the caller's limit", function* () {
    assert.deepStrictEqual(yield* Agent.quotaUsage({ id: "new", costs: { usd: 2, tokens: 9 } }), {
      usd: { limit: 2, used: 0, reserved: 0 },
      tokens: { limit: 9, used: 0, reserved: 0 }
    })
  })

  test("in a list or around another must fit too, and a refused call pays none", function* ({ asked }) {
    const [own, all] = [quotaOf(9), quotaOf(1, "all")]
    yield* Agent.withLimits(Echo.run("a"), { quota: [own, all] })
    const listed = Agent.withLimits(Echo.run("b"), { quota: [own, all] })
    const nested = Agent.withLimits(under(9)(Echo.run("b")), { quota: all })
    for (const run of [listed, nested]) assert.propertyVal(yield* errorOf(run), "quota", "all")
    assert.deepStrictEqual([asked, yield* usage], [["a"], [1, 0]])
  })

  test("does not use up the budget of a job that it refuses again and again", function* () {
    const Clerk = Agent.make("clerk", { session: { budget: { costs: { usd: 1 }, attempts: 2 } } })
    const job = Session.resumable(Clerk.run("a"), "a")
    for (const _ of six) assert.instanceOf(yield* errorOf(under(0)(job)), Agent.LimitExceeded)
    assert.strictEqual(yield* under(1)(job), "a")
  })

  test("says what a call must reserve, if the quota is not spent", function* () {
    const error = yield* errorOf(under(2)(Effect.provide(Echo.run("a"), at(upToThree))))
    assert.strictEqual(error.needed, 3)
    assert.match(error.message, /0 of 2 usd spent. The call must reserve 3/)
  })

  test("settles a reservation after an outage of its log, for which the run does not wait", function* () {
    const log = yield* Log.Current
    const rows = storeOf(log).quotas!
    const down = Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: "down" }) }))
    let isDown = true
    const settle: typeof rows.settle = (...args) => Effect.suspend(() => (isDown ? down : rows.settle(...args)))
    const flaky = extendStore({ ...log }, { quotas: { ...rows, settle } })
    yield* Effect.provideService(under(9)(Effect.provide(Echo.run("a"), at(upToThree))), Log.Current, flaky)
    yield* Effect.sleep("2 minutes")
    assert.deepStrictEqual(yield* usage, [0, 3])
    isDown = false
    yield* Effect.sleep("1 minute")
    assert.deepStrictEqual(yield* usage, [1, 0])
  })

  test("starts no paid call while its log is down", function* ({ asked }) {
    const log = yield* Log.Current
    const down = new Log.LogError({ reason: new Log.Unavailable({ cause: "down" }) })
    const broken = extendStore({ ...log }, { quotas: { ...storeOf(log).quotas!, reserve: () => Effect.fail(down) } })
    const job = under(9)(Session.resumable(Echo.run("a"), "a"))
    assert.strictEqual(yield* errorOf(Effect.provideService(job, Log.Current, broken)), down)
    assert.deepStrictEqual([[...asked], yield* job], [[], "a"])
  })

  test("sends one statement before each paid call", function* () {
    const log = yield* Log.Current
    const sent: Array<string> = []
    const noting = Object.entries(storeOf(log).quotas!).map(([name, step]) => [
      name,
      typeof step === "function" ? (...given: Array<unknown>) => (sent.push(name), step(...given)) : step
    ])
    const Clerk = Agent.make("clerk", { instructions: Effect.succeed("Be brief.") })
    const work = Effect.all([Echo.run("a"), Clerk.run("b"), direct("c")]).pipe(
      Agent.withLimits({ quota: { id: "ada", costs: { tokens: 1e6 } } }),
      Effect.provide(ScriptedModel.layer(["Done."]))
    )
    yield* Effect.provideService(work, Log.Current, extendStore({ ...log }, { quotas: Object.fromEntries(noting) }))
    assert.deepStrictEqual(sent, ["reserve", "settle", "reserve", "settle", "reserve", "settle"])
  })
})

describe("reserved is not spent", () => {
  const slow = (after: number) => at(upToThree, [{ text: "Done.", after }])

  test("so a call waits for the rest, which is no timeout", function* () {
    const first = yield* Effect.forkChild(Effect.provide(under(4)(Echo.run("a")), slow(20_000)))
    yield* Effect.sleep(10)
    const Hasty = Agent.make("hasty", { model: { timeout: 1_000, retries: 0 } })
    assert.strictEqual(yield* Effect.provide(under(4)(Hasty.run("b")), slow(0)), "Done.")
    yield* Fiber.join(first)
    assert.deepStrictEqual(yield* usage, [2, 0])
  })

  test("and says so if it must give up", function* () {
    yield* Effect.forkChild(Effect.provide(under(4)(Echo.run("a")), slow(50_000)))
    yield* Effect.sleep(10)
    const error = yield* errorOf(Effect.provide(under(4)(Echo.run("b")), slow(0)))
    assert.deepInclude(error, { used: 0, reserved: 3 })
    assert.match(error.message, /0 of 4 usd spent, and 3 reserved by calls that are running.*raise the limit by 3/)
  })
})

describe("a request costs its reservation unless less is proven", () => {
  const failing = (reason: AiError.AiErrorReason) => at(upToThree, [{ fail: aiError(reason) }])
  const parts = (stream: Stream.Stream<any, AiError.AiError>) =>
    Agent.priced(
      Layer.effect(
        LanguageModel.LanguageModel,
        LanguageModel.make({ streamText: () => stream, generateText: () => Stream.runCollect(stream) })
      ),
      upToThree
    )
  const broken = Stream.fail(aiError(new AiError.InternalProviderError({ description: "reset" })))
  const throwing = (): never => {
    throw new Error("no such model")
  }
  const onlyReal = (charge: () => any) => ({
    ceiling: { usd: 3 },
    charge: ({ inputTokens }: { inputTokens: number }) => (inputTokens === 10 ? charge() : { usd: 1 })
  })
  const cases = {
    "is answered": [at(upToThree), 1],
    "is refused": [failing(new AiError.AuthenticationError({ kind: "InvalidKey" })), 0],
    "loses its connection": [parts(broken), 0],
    "has an answer that cannot be read": [failing(new AiError.InvalidOutputError({ description: "no JSON" })), 3],
    "dies in the provider's package": [parts(Stream.die("bug")), 3],
    "is stopped": [at(upToThree, [{ text: "Late.", after: 9_000 }]), 3],
    "has a charge of NaN": [at(onlyReal(() => ({ usd: NaN }))), 3],
    "has a negative charge": [at(onlyReal(() => ({ usd: -1 }))), 3],
    "has a charge that throws": [at(onlyReal(throwing)), 3],
    "has a charge without the unit": [at(onlyReal(() => ({}))), 3]
  } as const
  const askers: Record<string, Work> = { "of an agent": Echo.run("a"), "that is direct": direct("a") }
  for (const [whose, ask] of Object.entries(askers))
    for (const [what, [model, cost]] of Object.entries(cases))
      test(`one ${whose} that ${what} costs ${cost}`, function* () {
        yield* Effect.exit(Effect.provide(under(9)(Effect.timeout(ask, 1_000)), model))
        assert.deepStrictEqual(yield* usage, [cost, 0])
      })

  test("one that breaks off before its first word costs 3", function* () {
    const begun = Stream.concat(Stream.make({ type: "text-start", id: "t" }), broken)
    yield* Effect.exit(Effect.provide(under(9)(Echo.run("a")), parts(begun)))
    assert.deepStrictEqual(yield* usage, [3, 0])
  })

  test("a charge that rounds the estimate to nothing does not pass a spent quota", function* () {
    const rounding = at({ charge: ({ inputTokens }) => ({ usd: inputTokens < 10 ? 0 : 2 }) })
    yield* Effect.provide(under(1)(Echo.run("a")), rounding)
    assert.instanceOf(yield* errorOf(Effect.provide(under(1)(Echo.run("a")), rounding)), Agent.LimitExceeded)
  })

  test("a free model answers under a spent quota", function* () {
    assert.strictEqual(yield* Effect.provide(under(0)(Echo.run("a")), at({ charge: () => ({ usd: 0 }) })), "Done.")
  })
})

describe("a tool", () => {
  const call = (tool: Tool.Any): Work => Fanout.call(tool as ReturnType<typeof reading>, {})
  const closed = Tool.guarded(() => Effect.fail(new CallError.NotReached({ why: "closed" })))
  const three = { cost: { usd: 3 } }
  const cases = {
    "reports its cost": [reading(Attempt.spend({ usd: 1 }), three), 1],
    "reports none": [reading(Effect.void, three), 3],
    "times out": [reading(Effect.never, { ...three, timeout: 100 }), 3],
    "is held back by a guard": [closed(reading(Effect.void, three)), 0],
    "reports a cost that it has not declared": [reading(Attempt.spend({ usd: 2 })), 2],
    "asks a model": [reading(direct("a")), 1],
    "asks a model, and reports that": [reading(Effect.andThen(direct("a"), Attempt.spend({ usd: 1 }))), 1],
    "asks a model with the money that it holds": [
      reading(Effect.andThen(Effect.all([direct("a"), direct("b")]), Attempt.spend({ usd: 2 })), three),
      2
    ]
  } as const
  for (const [what, [tool, cost]] of Object.entries(cases))
    test(`that ${what} costs ${cost}`, function* () {
      yield* under(3)(Effect.exit(call(tool)))
      assert.deepStrictEqual(yield* usage, [cost, 0])
    })

  test("that cannot be paid does not start, and is not lost", function* ({ mailing, mails }) {
    const job = Session.resumable(calling("clerk", mailing(10, three)).run("a"), "a")
    assert.instanceOf(yield* errorOf(under(3)(job)), Agent.LimitExceeded)
    assert.deepStrictEqual([[...mails], yield* under(5)(job), mails], [[], "a", ["a"]])
  })
})

describe("every request reserves", () => {
  const long = Prompt.make(six.map((text) => ({ role: "user", content: text.repeat(100) })))
  const summarizing = (more = {}) =>
    Agent.run({ prompt: long, tools: [], shorten: Agent.summarize({ above: 150, keep: 0, ...more }) })

  test("so summaries stop at the cap, and their job continues after a top-up", function* ({ asked, provider }) {
    provider.trouble = () => "Short."
    const job = Session.resumable(summarizing(), "a")
    const began = Date.now()
    assert.propertyVal(yield* errorOf(under(2)(job)), "quota", "ada")
    assert.isBelow(Date.now() - began, 10_000)
    assert.deepStrictEqual([asked.length, yield* usage], [2, [2, 0]])
    assert.propertyVal(yield* under(20)(job), "_tag", "Answered")
    assert.deepStrictEqual(yield* usage, [asked.length, 0])
  })

  test("and a summary that just fits is written", function* ({ asked, provider }) {
    provider.trouble = () => "Short."
    yield* summarizing()
    const needed = asked.length
    assert.propertyVal(yield* under(needed)(summarizing()), "_tag", "Answered")
  })

  test("at the price of the summary's own model", function* ({ asked }) {
    const error = yield* errorOf(under(2)(summarizing({ languageModel: at(upToThree) })))
    assert.deepStrictEqual([error.quota, asked, yield* usage], ["ada", [], [0, 0]])
  })

  test("also that of an agent inside instructions", function* ({ asked }) {
    const Briefed = Agent.make("briefed", { instructions: Effect.andThen(Echo.run("x"), Echo.run("y")) })
    const job = Session.resumable(Effect.asVoid(Briefed.run("a")), "a")
    const began = Date.now()
    assert.propertyVal(yield* errorOf(under(1)(job)), "quota", "ada")
    assert.isBelow(Date.now() - began, 10_000)
    assert.deepStrictEqual([asked, yield* usage], [["x"], [1, 0]])
    yield* under(9)(job)
    assert.deepStrictEqual(yield* usage, [asked.length, 0])
  })

  test("for the prompt that the model reads, and not for the whole history", function* () {
    const prompt = Prompt.make("x".repeat(100_000))
    const run = Agent.run({ prompt, tools: [], shorten: () => Prompt.make("Hi") })
    const limited = Agent.withLimits(run, { quota: { id: "ada", costs: { tokens: 5_000 } } })
    assert.propertyVal(yield* limited, "_tag", "Answered")
  })

  const choosing = (languageModel: Layer.Layer<LanguageModel.LanguageModel>) =>
    Agent.make("chooser", { model: { charge: () => ({ usd: 1 }) }, beforeTurn: () => ({ languageModel }) }).run("a")

  test("and a model that beforeTurn chooses pays its own price", function* () {
    yield* under(9)(choosing(at({ charge: () => ({ usd: 5 }) })))
    assert.deepStrictEqual(yield* usage, [5, 0])
  })

  test("or is refused if it has none, but only under a quota", function* () {
    const { layer, prompts } = ScriptedModel.make(["Done."])
    assert.match((yield* errorOf(under(9)(choosing(layer)))).message, /the model of beforeTurn has no price in "usd"/)
    assert.isEmpty(prompts())
    assert.strictEqual(yield* Agent.withLimits(choosing(layer), { budget: { costs: { usd: 9 } } }), "Done.")
  })
})

describe("before anything starts, withLimits refuses", () => {
  const mistakes: ReadonlyArray<readonly [string, unknown, RegExp]> = [
    ["undefined", undefined, /none as \[\]: a quota must be an object/],
    ["an empty id", quotaOf(1, ""), /id must be a text/],
    ["NaN", quotaOf(NaN), /usd/],
    ["a negative amount", quotaOf(-1), /usd/],
    ["a missing amount", quotaOf(undefined as never), /usd must be a number/],
    ["no unit", { id: "ada", costs: {} }, /costs has no unit/],
    ["one id twice", [quotaOf(1), quotaOf(2)], /would pay twice/]
  ]
  for (const [what, quota, message] of mistakes)
    test(what, function* ({ asked }) {
      const error = yield* errorOf(Agent.withLimits(Echo.run("a"), { quota: quota as never }))
      assert.instanceOf(error, TypeError)
      assert.match(error.message, message)
      assert.isEmpty(asked)
    })

  test("a Log of the user's own", function* () {
    const own = Object.fromEntries(Object.entries(Log.memory())) as Log.Log
    for (const work of [under(1)(Echo.run("a")), usage] as Array<Work>)
      assert.match((yield* errorOf(Effect.provideService(work, Log.Current, own))).message, /a Log of your own/)
  })

  test("a model without a price, or whose estimate is NaN", function* () {
    const refusalOf = (model: Layer.Layer<any>) => errorOf(Effect.provide(under(9)(Echo.run("a")), model))
    assert.match((yield* refusalOf(ScriptedModel.layer(["Done."]))).message, /no price in "usd"/)
    assert.match((yield* refusalOf(at({ charge: () => ({ usd: NaN }) }))).message, /the charge of a model/)
  })
})
