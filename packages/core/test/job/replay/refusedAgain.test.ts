/**
 * Some refusals of a session depend on the moment: something still runs, or the time is up. A program that runs again gets the same refusals as
 * before.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { dyingLog, runProcess } from "../process.ts"

const stubborn = Plan.effect(Effect.uninterruptible(Effect.sleep("1 minute")), Contract.irreversible, { timeout: 10 })
const act = Plan.effect(Effect.succeed("acted"), Contract.irreversible)
const ask = Plan.effect(Question.ask({ prompt: "Go on?", schema: Schema.Boolean }), Contract.readOnly)

const reasonOf = <A, E>(fanout: Effect.Effect<A, E>) =>
  Effect.match(fanout, {
    onSuccess: String,
    onFailure: (error) => (error as { readonly reason: { readonly _tag: string } }).reason._tag
  })

/** Runs a program until it asks a question, and again with the answer. */
const twice = (program: Effect.Effect<ReadonlyArray<string>, unknown>, between: Effect.Effect<void>) =>
  Effect.gen(function* () {
    const log = Log.memory()
    const seen: Array<ReadonlyArray<string>> = []
    const whole = Effect.gen(function* () {
      seen.push(yield* program)
      yield* Fanout.run(ask)
    })
    for (const run of [1, 2]) {
      const fiber = yield* Effect.forkChild(Effect.exit(Session.run(whole, { id: "s", log })))
      yield* TestClock.adjust("40 seconds")
      const exit = yield* Fiber.join(fiber)
      if (run === 2) assert.strictEqual(exit._tag, "Success", JSON.stringify(exit))
      for (const { id, state } of yield* Session.questions(log, "s"))
        if (state === "open") yield* Session.answer(log, "s", id, true)
      yield* between
    }
    assert.deepStrictEqual(seen[1], seen[0])
    return seen[0]
  })

describe("a program that runs again is refused the same plans", () => {
  it.effect("while a call that was left behind runs, and after that", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const session = yield* Session.make()
        const first = yield* reasonOf(session.fanout(stubborn, { drain: 10 }))
        const refused = [yield* reasonOf(session.fanout(act)), yield* reasonOf(session.replan(act))]
        const despite = session.quarantine.list().map(({ id }) => id)
        return [
          first,
          ...refused,
          yield* reasonOf(session.fanout(act, { despite })),
          yield* reasonOf(session.fanout(act))
        ]
      }).pipe(Effect.scoped)
      const expected = ["EssentialFailed", "NotDrained", "NotDrained", "acted", "NotDrained"]
      assert.deepStrictEqual(yield* twice(program, Effect.void), expected)
      assert.deepStrictEqual(yield* twice(program, TestClock.adjust("1 hour")), expected)
    })
  )

  it.effect("for which its budget had no time", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const session = yield* Session.make({ budget: { wallClock: "10 seconds" } })
        const first = yield* reasonOf(session.fanout(act))
        yield* Session.step("think", Effect.sleep("11 seconds"), { success: Schema.Void })
        return [first, yield* reasonOf(session.fanout(act)), yield* reasonOf(session.replan(act))]
      }).pipe(Effect.scoped)
      const expected = ["acted", "BudgetExceeded", "BudgetExceeded"]
      assert.deepStrictEqual(yield* twice(program, TestClock.adjust("1 hour")), expected)
    })
  )

  it.effect("for the same reasons, if its time ran out after a replan was refused", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const session = yield* Session.make({ budget: { wallClock: "10 seconds" } })
        yield* Effect.ignore(session.fanout(stubborn, { drain: 10 }))
        const refused = yield* reasonOf(session.replan(act))
        yield* Effect.sleep("11 seconds")
        return [refused]
      }).pipe(Effect.scoped)
      assert.deepStrictEqual(yield* twice(program, Effect.void), ["NotDrained"])
    })
  )

  it.effect("for the same reasons, if its time ran out after a plan was invalid", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const session = yield* Session.make({ budget: { wallClock: "10 seconds" } })
        const refused = yield* Effect.flip(session.fanout(Plan.atomic(Plan.all([act, act]))))
        yield* Effect.sleep("11 seconds")
        return [refused._tag]
      }).pipe(Effect.scoped)
      assert.deepStrictEqual(yield* twice(program, Effect.void), ["PlanError"])
    })
  )

  for (const method of ["fanout", "replan"] as const)
    it.effect(`for which its budget was too small, by ${method}`, () =>
      Effect.gen(function* () {
        const program = Effect.gen(function* () {
          const session = yield* Session.make({ budget: { calls: 1 } })
          const refused = yield* Effect.flip(session[method](Plan.all([act, act])))
          return [refused._tag, refused.message, yield* session.fanout(act)]
        }).pipe(Effect.scoped)
        const [tag, message, smaller] = (yield* twice(program, Effect.void))!
        assert.deepStrictEqual([tag, smaller], ["PlanError", "acted"])
        assert.include(message, "OverBudget")
      })
    )

  it.effect("for which its budget was too small, if the session runs no plan after that replan", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const session = yield* Session.make({ budget: { calls: 1 } })
        return [(yield* Effect.flip(session.replan(Plan.all([act, act]))))._tag]
      }).pipe(Effect.scoped)
      assert.deepStrictEqual(yield* twice(program, Effect.void), ["PlanError"])
    })
  )

  it.effect("and no others, if a parallel branch runs a plan while a replan is being refused", () =>
    Effect.gen(function* () {
      const program = Effect.gen(function* () {
        const session = yield* Session.make({ budget: { calls: 1 } })
        const refused = Effect.map(Effect.flip(session.replan(Plan.all([act, act]))), ({ _tag }) => _tag)
        return yield* Effect.all([refused, reasonOf(session.fanout(act))], { concurrency: 2 })
      }).pipe(Effect.scoped)
      assert.deepStrictEqual(yield* twice(program, Effect.void), ["PlanError", "acted"])
    })
  )
})

it.effect("a call that an earlier run of the session left behind in this process holds back its next plan", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    let isSecond = false
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      const first = yield* reasonOf(session.fanout(stubborn, { drain: 10 }))
      return isSecond ? [first, yield* reasonOf(session.fanout(act))] : [first]
    }).pipe(Effect.scoped)
    for (const expected of [["EssentialFailed"], ["EssentialFailed", "NotDrained"]]) {
      const fiber = yield* Effect.forkChild(Session.run(program, { id: "s", log }))
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(yield* Fiber.join(fiber), expected)
      isSecond = true
    }
  })
)

it.effect("a part does not receive the refusal of an earlier part that has ended", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const run = (cohorts: number, parts: number) =>
      Effect.gen(function* () {
        const session = yield* Session.make({ budget: { cohorts } })
        return yield* Effect.replicateEffect(
          session.once(reasonOf(session.fanout(act)), { success: Schema.String }),
          parts
        )
      }).pipe(Effect.scoped, (program) => Session.run(program, { id: "s", log }))
    assert.deepStrictEqual(yield* run(1, 2), ["acted", "BudgetExceeded"])
    assert.deepStrictEqual(yield* run(2, 3), ["acted", "BudgetExceeded", "acted"])
  })
)

describe("a handler that books a room after a suite was over budget", () => {
  const tripWith = (last: Effect.Effect<unknown, unknown>, note: (what: string) => void) => {
    const book = (name: string, usd: number) => {
      const handler = () => Effect.sync(() => note(name))
      return Fanout.run(Plan.call(Tool.make(name, { contract: Contract.irreversible, cost: { usd }, handler })))
    }
    // reserves most of the budget for a while, and spends nothing
    const handler = () => Effect.delay(Attempt.spend({ usd: 0 }), 10)
    const quote = Plan.call(Tool.make("quote", { contract: Contract.readOnly, cost: { usd: 8 }, handler }))
    const booked = Effect.catchTag(book("suite", 5), "PlanError", ({ faults }) => {
      note(faults[0]!.message)
      return book("room", 1)
    })
    const agent = Plan.effect(Effect.andThen(booked, last), Contract.make({ effect: "additive", commit: "marked" }))
    return Fanout.run(Plan.all({ quote, agent: Plan.settled(agent) }), { budget: { costs: { usd: 10 } } })
  }

  it.effect("gets the same refusal after a suspension, although the budget now suffices", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const seen: Array<string> = []
      const trip = tripWith(Fanout.run(ask), (what) => seen.push(what))
      for (const expected of ["Failure", "Success"]) {
        const fiber = yield* Effect.forkChild(Session.run(trip, { id: "s", log }))
        yield* TestClock.adjust("1 minute")
        assert.strictEqual((yield* Fiber.await(fiber))._tag, expected)
        for (const { id, state } of yield* Session.questions(log, "s"))
          if (state === "open") yield* Session.answer(log, "s", id, true)
      }
      const refusal = "budget exceeded: 8 of 10 usd used, 5 more needed; raise the limit or plan less"
      assert.deepStrictEqual(seen, [refusal, "room", refusal])
      assert.lengthOf(yield* Session.runs(log, "s"), 1)
    })
  )

  it("books at most once, after whichever ticks its processes die", async () => {
    const play = async (crashes: ReadonlyArray<number>) => {
      const memory = Log.memory()
      const booked: Array<string> = []
      for (const ticks of [...crashes, Infinity]) {
        const { isAlive, log } = dyingLog(memory, ticks)
        const trip = tripWith(Effect.sleep(20), (what) => /^(room|suite)$/.test(what) && booked.push(what))
        const { exit, millis } = await runProcess(Session.run(trip, { id: "s", log }), isAlive)
        if (isAlive()) assert.isBelow(millis, 5_000, `it hangs after ${crashes.join()}`)
        if (isAlive()) assert.strictEqual(exit!._tag, "Success")
      }
      assert.isAtMost(booked.length, 1, `${booked.join()} after ${crashes.join()}`)
    }
    for (let first = 0; first < 16; first++) for (const second of [0, 1, 2, 4, 8]) await play([first, second])
  })
})
