/**
 * An attempt may have spent its reservation before its process ended. No other call may spend that budget again.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { afterEveryCrash, play, type Program } from "../everyCrash.ts"
import { dyingLog, runProcess } from "../process.ts"
import { finish, runOnce } from "../replays.ts"

const budget = { costs: { usd: 1 } }
const cost = { usd: 1 }
const marked = Contract.make({ effect: "additive", commit: "marked" })

describe("a budget for one call never pays for two after a crash", () => {
  const programs: Record<string, (pay: (name: string, millis: number) => Plan.Plan<unknown>) => Program> = {
    "while the other waits for a permit of the session": (pay) =>
      Effect.flatMap(Session.make({ budget, limits: { concurrency: 1 } }), (session) =>
        session.fanout(Plan.all([Plan.settled(pay("a", 100)), Plan.settled(pay("b", 100))]))
      ),
    "while the other waits for a permit of the fan-out": (pay) =>
      Fanout.run(Plan.all([Plan.settled(pay("a", 100)), Plan.settled(pay("b", 100))]), { budget, concurrency: 1 }),
    "and the undo of a sibling delays the repetition": (pay) => {
      const slow = Plan.effect(Effect.sleep(1_000), Contract.compensable({ compensate: () => Effect.sleep(100) }))
      const child = (plan: Plan.Plan<unknown>, millis: number) =>
        Plan.settled(Plan.effect(Effect.delay(Fanout.run(plan), millis), marked))
      const first = Plan.all([pay("a", 1_000), Plan.settled(slow)])
      return Fanout.run(Plan.all([child(first, 0), child(pay("b", 0), 50)]), { budget })
    },
    "and the call is stopped before its repetition": (pay) =>
      Effect.gen(function* () {
        const session = yield* Session.make({ budget })
        const failing = Plan.effect(Effect.delay(Effect.fail("no"), 100), Contract.irreversible)
        yield* Effect.ignore(session.fanout(Plan.all([pay("a", 50), failing])))
        yield* Effect.ignore(session.fanout(pay("b", 0)))
      })
  }
  const contract = Contract.make({ effect: "additive", repeat: "keyed" })
  for (const [when, program] of Object.entries(programs))
    it(when, () =>
      afterEveryCrash(
        ({ act }) =>
          program((name, millis) =>
            Plan.call(
              Tool.make(name, { contract, cost, handler: () => Effect.andThen(act(name), Effect.sleep(millis)) })
            )
          ),
        ({ done }) => new Set(done).size <= 1,
        true
      )
    )
})

it("a call that is stopped in the instant of its grant costs nothing, even after another crash", async () => {
  const slowUndo = Contract.compensable({ compensate: () => Effect.sleep(10) })
  const pay = (contract: Contract.Contract) => Plan.effect(Effect.sleep(100), contract)
  const program = () =>
    Effect.gen(function* () {
      const session = yield* Session.make({ budget: { calls: 2 }, limits: { concurrency: 1 } })
      yield* Effect.ignore(session.fanout(Plan.all([pay(slowUndo), pay(Contract.irreversible)])))
      const started = session.reports()[0]!.calls.filter(({ attempts }) => attempts > 0)
      return session.usage()["calls"]!.used - started.length
    })
  for (let first = 0; first < 5; first++)
    for (let second = 0; second < 8; second++)
      assert.strictEqual((await play(program, [first, second])).end, 0, `after ${first} and ${second} ticks`)
})

it.effect("a call that waits for an answer keeps its budget across a suspension", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const paid: Array<string> = []
    const pay = (name: string) => Effect.sync(() => void paid.push(name))
    const Asks = Tool.make("asks", {
      contract: marked,
      cost,
      handler: () => Effect.andThen(Commit.run(pay("asks")), Question.ask({ prompt: "Go on?", schema: Schema.Boolean }))
    })
    const Other = Tool.make("other", {
      contract: Contract.irreversible,
      approval: "always",
      cost,
      handler: () => pay("other")
    })
    const plan = Plan.all({ asks: Plan.settled(Plan.call(Asks)), other: Plan.settled(Plan.call(Other)) })
    const run = runOnce(Fanout.run(plan, { budget }), log)
    for (const question of ["s.1/other?approval", "s.1/asks?0"]) {
      assert.strictEqual(yield* run, "Suspended")
      yield* Session.answer(log, "s", question, true)
    }
    yield* run
    const { report } = (yield* Session.runs(log, "s"))[0]!
    assert.deepStrictEqual([paid, report.calls.map(({ outcome }) => outcome)], [["asks"], ["Succeeded", "Skipped"]])
  })
)

it.effect("a resumed fan-out keeps the budget with which it began", () =>
  Effect.gen(function* () {
    let attempts = 0
    const flaky = Effect.andThen(Question.ask({ prompt: "Retry?", schema: Schema.String }), () =>
      Effect.fail(++attempts)
    )
    const plan = Plan.effect(flaky, Contract.readOnly, { retry: 5 })
    const log = Log.memory()
    assert.strictEqual(yield* runOnce(Fanout.run(plan, { budget: { attempts: 3 } }), log), "Suspended")
    assert.strictEqual(yield* finish(Fanout.run(plan), log), "FanoutError")
    assert.strictEqual(attempts, 3)
  })
)

describe("a child run keeps the budget that it has reserved for a call that has not started", () => {
  const ask = Question.ask({ prompt: "Go on?", schema: Schema.Boolean })
  const inHandler = (handler: Effect.Effect<unknown, unknown>) => Plan.settled(Plan.effect(handler, marked))

  /** After the restart, `other` asks for the only dollar before the handlers of `first` have reopened their child runs. */
  const playWith = (depth: number, beforeReopening: Effect.Effect<unknown, unknown>, crashAfter = 0) =>
    Effect.gen(function* () {
      const log = Log.memory()
      const paid: Array<string> = []
      const pays = (name: string, options = {}) => {
        const handler = () => Effect.sync(() => void paid.push(name))
        return Plan.call(Tool.make(name, { contract: Contract.irreversible, cost, handler, ...options }))
      }
      const run = (before: Effect.Effect<unknown, unknown>, ticks = Infinity) => {
        const dying = dyingLog(log, ticks)
        let first = inHandler(Effect.andThen(before, Fanout.run(pays("reserved", { approval: "always" }))))
        for (let i = 1; i < depth; i++) first = inHandler(Effect.delay(Fanout.run(first), 10))
        const tries = Effect.retry(Fanout.run(pays("other")), { times: 1, schedule: Schedule.spaced(500) })
        const plan = Plan.all({ first, other: inHandler(Effect.andThen(ask, tries)) })
        const program = Effect.flatMap(Fanout.start(plan, { budget }), ({ report }) => report)
        const stored = Session.run(Effect.provide(Effect.scoped(program), Questions.suspend), {
          id: "s",
          log: dying.log
        })
        return Effect.promise(() => runProcess(stored, dying.isAlive))
      }
      yield* run(Effect.void)
      if (crashAfter > 0) yield* run(Effect.void, crashAfter)
      for (const { id } of yield* Session.questions(log, "s")) yield* Session.answer(log, "s", id, true)
      const { exit } = yield* run(Effect.delay(beforeReopening, 10))
      return { paid, usage: (yield* exit!).budget["usd"] }
    })

  for (const depth of [1, 2, 3]) {
    it.effect(`until its handler reopens it, at depth ${depth}`, () =>
      Effect.map(playWith(depth, Effect.void), (played) => {
        assert.deepStrictEqual(played, { paid: ["reserved"], usage: { limit: 1, used: 1, reserved: 0 } })
      })
    )
    it.effect(`even if a second process dies before it repeats the handler, at depth ${depth}`, () =>
      Effect.gen(function* () {
        for (let ticks = 1; ticks <= 6 * depth; ticks++)
          assert.deepStrictEqual(
            (yield* playWith(depth, Effect.void, ticks)).paid,
            ["reserved"],
            `after ${ticks} ticks`
          )
      })
    )
    it.effect(`but not after its handler has ended without it, at depth ${depth}`, () =>
      Effect.map(playWith(depth, Effect.fail("changed its mind")), (played) => {
        assert.deepStrictEqual(played, { paid: ["other"], usage: { limit: 1, used: 1, reserved: 0 } })
      })
    )
  }
})
