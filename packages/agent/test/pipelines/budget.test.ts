import { assert, describe } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import { Effect, Fiber, Schema, Stream } from "effect"
import { LanguageModel } from "effect/ai"
import { TestClock } from "effect/testing"
import { down } from "../office.ts"
import {
  calling,
  composite,
  type Desk,
  direct,
  dollars,
  each,
  Echo,
  errorOf,
  jobs,
  reading,
  six,
  test,
  type Work
} from "./desk.ts"

const skipping = (work: Work): Work => Effect.orElseSucceed(work, () => "skipped")
const hurried = (work: Work): Work => skipping(Effect.timeout(work, 900))
const exceeds = (work: Work): Work<Agent.LimitExceeded> =>
  Effect.tap(errorOf(work), (error) => Effect.sync(() => assert.instanceOf(error, Agent.LimitExceeded)))

describe("a spent budget is no item's result, so the next run pays only for the rest", () => {
  const batches: Record<string, (desk: Desk) => { batch: Work; answers?: number; mails?: Array<string> }> = {
    "jobs that catch their errors": () => ({ batch: jobs((x) => skipping(Echo.run(x))) }),
    "one job": () => ({
      batch: Session.resumable(
        each((x) => hurried(Echo.run(x))),
        "all"
      )
    }),
    "programs that an interruption would stop": () => ({ batch: each((id) => Session.run(Echo.run(id), { id })) }),
    "a Stream": () => ({
      batch: Stream.runCollect(
        Stream.mapEffect(Stream.fromIterable(six), (x) => Session.resumable(Echo.run(x), x), { concurrency: 4 })
      )
    }),
    "sub-agents whose mails outlast the drain": ({ mailing }) => ({
      batch: jobs(calling("lead", calling("clerk", mailing(9_000))).run, 2),
      answers: 24,
      mails: six
    }),
    "direct calls in steps": () => ({
      batch: jobs((x) => Session.step("ask", Effect.orDie(direct(x)), { success: Schema.String }))
    }),
    "a timeout inside each job": () => ({ batch: jobs((x) => hurried(Echo.run(x))) }),
    "a timeout behind an inner limit": () => ({
      batch: Agent.withLimits(
        jobs((x) => hurried(Echo.run(x))),
        { modelConcurrency: 1 }
      )
    }),
    "a timeout in a handler": () => ({ batch: jobs((x) => Fanout.call(composite(() => hurried(Echo.run(x))))) }),
    "a timeout around a nested job": () => ({
      batch: jobs((x) => hurried(Session.resumable(Echo.run(x), `${x}/inner`)))
    }),
    "the deadline of a plan": () => ({
      batch: jobs((x) => skipping(Fanout.run(Plan.deadline(Plan.call(Echo, x), 900))))
    }),
    "a budget of time": () => ({ batch: jobs((x) => skipping(Fanout.call(Echo, x, { budget: { wallClock: 900 } }))) }),
    "the timeouts of a tool": () => ({
      batch: jobs((x) => skipping(Fanout.call(reading(direct(x), { timeout: 500, totalTimeout: 900 }))))
    }),
    "uninterruptible jobs": () => ({
      batch: each((x) => Effect.uninterruptible(Session.resumable(skipping(Echo.run(x)), x)))
    })
  }
  for (const [name, make] of Object.entries(batches))
    test(name, function* (desk) {
      const { answers = 6, batch, mails = [] } = make(desk)
      const { limit, looseEnds, spent, unit } = yield* exceeds(dollars(3)(batch))
      assert.deepStrictEqual([unit, limit, spent, looseEnds], ["usd", 3, { tokens: 45, usd: 3 }, []])
      yield* exceeds(dollars(0)(batch))
      assert.lengthOf(desk.asked, 3)
      assert.deepStrictEqual(yield* dollars(answers - 3)(batch), six)
      assert.deepStrictEqual(yield* dollars(0)(batch), six)
      assert.deepStrictEqual([desk.asked.length, desk.mails.toSorted()], [answers, mails])
    })

  test("paid writes", function* ({ mailing, mails }) {
    const batch = jobs((task) => hurried(Fanout.call(mailing(20, { cost: { usd: 1 } }), { task })), 6)
    assert.isEmpty((yield* exceeds(dollars(2)(batch))).looseEnds)
    assert.lengthOf(mails, 2)
    yield* dollars(4)(batch)
    assert.deepStrictEqual(mails.toSorted(), six)
  })
})

describe("the end of a budget", () => {
  test("gives the application the drain to save its results", function* () {
    const saved: Array<string> = []
    const save = (text: string) =>
      Effect.delay(
        Effect.sync(() => saved.push(text)),
        "9 seconds"
      )
    yield* exceeds(dollars(2, { drain: "10 seconds" })(each((x) => Effect.flatMap(Echo.run(x), save))))
    assert.deepStrictEqual(saved, ["a", "b"])
  })

  test("shows although every waiting item has timed out", function* () {
    yield* exceeds(dollars(1)(each((x) => hurried(Echo.run(x)), 6)))
    yield* exceeds(dollars(1)(Effect.forever(hurried(Echo.run("x")))))
  })

  test("spares a race that a cheap model wins, in a plan or in a job", function* ({ modelAt }) {
    const Dear = Agent.make("dear", { languageModel: modelAt(5) })
    assert.strictEqual(
      yield* dollars(2)(Fanout.run(Plan.firstSuccess([Plan.call(Dear, "x"), Plan.call(Echo, "y")]))),
      "y"
    )
    const race = Effect.tap(Effect.race(Dear.run("x"), Echo.run("y")), Effect.sleep("1 minute"))
    assert.strictEqual(yield* dollars(2)(Session.resumable(race, "race")), "y")
  })

  test("leaves the timeout of a slow model alone", function* ({ provider }) {
    provider.trouble = (text) => ({ text, after: "1 minute" })
    assert.strictEqual(yield* dollars(2)(Session.resumable(hurried(Echo.run("x")), "x")), "skipped")
  })

  for (const job of ["order-1", undefined])
    test(`names a write that it has cut off, ${job === undefined ? "without" : "in"} a job`, function* () {
      const write = Fanout.call(
        Tool.make("publish", { contract: Contract.request(), handler: () => Effect.orDie(Echo.run("x")) })
      )
      const { looseEnds, message } = yield* exceeds(
        dollars(0)(job === undefined ? write : Session.resumable(write, job))
      )
      assert.deepStrictEqual(
        looseEnds.map((end) => [end.tool, end.state, end.job]),
        [["publish", "unknown", job]]
      )
      assert.include(message, `may have happened: publish (${job === undefined ? "key" : "job order-1"}`)
    })

  test("comes despite a call that hangs, endless free work, a finalizer, or the clock of a test", function* ({
    modelAt
  }) {
    const beside = (work: Work) => dollars(0)(Effect.all([Echo.run("x"), work], { concurrency: 2 }))
    yield* exceeds(beside(Fanout.call(reading(Effect.never, { timeout: Infinity }))))
    const slowAndFree = Effect.andThen(Effect.provide(direct("y"), modelAt(0)), Effect.sleep(1_500))
    yield* exceeds(beside(Effect.forever(slowAndFree)))
    yield* exceeds(dollars(0)(Effect.ensuring(Echo.run("x"), Effect.ignore(Echo.run("y")))))
    yield* exceeds(Effect.provide(dollars(0)(Echo.run("x")), TestClock.layer()))
  })

  test("comes when a tool holds the money that its own agent needs", function* () {
    yield* exceeds(dollars(1)(Fanout.call(reading(Echo.run("x"), { cost: { usd: 1 } }))))
  })

  test("also limits a fiber that outlives the operator", function* ({ asked }) {
    yield* Fiber.await(yield* dollars(1)(Effect.forkDetach(each(Echo.run))))
    assert.lengthOf(asked, 1)
  })

  test("ends only its own operator, and passes the catch of an inner one", function* () {
    const stages = Effect.all(
      [1, 6].map((usd) => skipping(dollars(usd)(each(Echo.run)))),
      { concurrency: 2 }
    )
    assert.deepStrictEqual(yield* dollars(7, { modelConcurrency: 1 })(stages), ["skipped", six])
    assert.strictEqual((yield* exceeds(dollars(3)(stages))).limit, 3)
  })
})

describe("a budget counts", () => {
  const spentBy = (work: Work) =>
    Effect.map(
      exceeds(dollars(99)(Effect.andThen(work, Fanout.call(reading(Effect.void, { cost: { usd: 100 } }))))),
      ({ spent }) => spent
    )

  test("an agent, a text and a stream once each, also under two operators", function* () {
    const all = Effect.all([Echo.run("x"), direct("y"), Stream.runDrain(LanguageModel.streamText({ prompt: "z" }))])
    assert.deepStrictEqual(yield* spentBy(dollars(3)(all)), { tokens: 45, usd: 3 })
  })

  test("what tools report, or else declare", function* () {
    const tools = [
      reading(Attempt.spend({ usd: 1 })),
      reading(Attempt.spend({ usd: 2 }), { cost: { usd: 50 } }),
      reading(Effect.fail("no"), { cost: { usd: 4 } }),
      reading(Effect.andThen(direct("x"), Attempt.spend({ usd: 8 })))
    ]
    assert.deepStrictEqual(yield* spentBy(Effect.forEach(tools, (tool) => skipping(Fanout.call(tool)))), {
      tokens: 15,
      usd: 15
    })
  })

  test("no request that the provider refuses, whose error stays", function* ({ provider }) {
    provider.trouble = () => down
    assert.strictEqual((yield* errorOf(dollars(1)(Echo.run("x")))).reason._tag, "ModelFailed")
    assert.strictEqual(yield* errorOf(dollars(1)(direct("x"))), down.fail)
    assert.deepStrictEqual(yield* spentBy(Effect.all([skipping(Echo.run("x")), skipping(direct("x"))])), { tokens: 0 })
  })

  test("the running requests of a model without a ceiling", function* ({ asked }) {
    yield* exceeds(
      Agent.withLimits(each(Echo.run, 60, Array(60).fill("x")), { budget: { costs: { tokens: 20 * 15 } } })
    )
    assert.lengthOf(asked, 20)
  })
})

describe("an early read that asks a model does not time out", () => {
  const tools = [reading(direct("inner"), { timeout: 500 })]
  const Eager = Agent.make("eager", { instructions: "read", tools, early: true })

  test("while it waits for money", function* ({ asked }) {
    const job = Session.resumable(Eager.run("a"), "a")
    yield* exceeds(dollars(1)(job))
    yield* dollars(9)(job)
    assert.deepStrictEqual(asked, ["a", "inner", "a"])
  })

  test("while it waits for a slot", function* ({ asked, provider }) {
    provider.trouble = (text) => (text === "slow" ? { text, after: 5_000 } : undefined)
    const both = Effect.all([Eager.run("a"), Echo.run("slow")], { concurrency: 2 })
    yield* Agent.withLimits(both, { modelConcurrency: 1 })
    assert.deepStrictEqual(asked, ["a", "slow", "inner", "a"])
  })
})
