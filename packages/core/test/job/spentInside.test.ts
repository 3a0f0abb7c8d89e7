import { assert, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { untilQuiet } from "../support.ts"
import { virtualTime } from "./process.ts"
import { withoutLateRequests } from "../lateRequests.ts"

const marked = Contract.make({ effect: "additive", commit: "marked" })

it.effect("a budget knows after a restart what fan-outs in handlers have spent", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const ask = Question.ask({ prompt: "Go on?", schema: Schema.Boolean })
    const spend = (inside: Effect.Effect<unknown>) =>
      Plan.effect(Effect.andThen(Attempt.spend({ euros: 1 }), inside), marked)
    const nested = (inside: Effect.Effect<unknown>) => Effect.orDie(Fanout.run(Plan.all({ a: spend(inside) })))
    const used: Array<number | undefined> = []
    const program = Effect.gen(function* () {
      const session = yield* Session.make({ budget: { costs: { euros: 100 } } })
      yield* session.fanout(Plan.all({ first: spend(nested(nested(Effect.void))) }))
      used.push(session.usage()["euros"]?.used)
      // this handler runs again, together with its child run
      yield* session.fanout(Plan.all({ done: spend(nested(Effect.void)), asks: spend(nested(ask)) }))
      used.push(session.usage()["euros"]?.used)
    }).pipe(Effect.scoped)
    const run = Session.run(program, { id: "s", log })
    const suspended = yield* Effect.flip(run)
    assert(suspended._tag === "Suspended")
    yield* Session.answer(log, "s", suspended.questions[0]!.id, true)
    yield* run
    yield* run
    assert.deepStrictEqual(used, [3, 3, 7, 3, 7])
  })
)

it.effect("a budget knows what a child run has spent before its handler has reached it again", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    let paid = 0
    const Pay = Tool.make("pay", {
      contract: Contract.irreversible,
      cost: { euros: 1 },
      handler: () => Effect.sync(() => paid++)
    })
    const ask = Plan.effect(Question.ask({ prompt: "Go on?", schema: Schema.Boolean }), Contract.readOnly)
    const paysThenAsks = Effect.andThen(Fanout.run(Plan.call(Pay)), Fanout.run(ask))
    const plan = Plan.all({
      // after the restart, the second call pays before the first handler has begun its child runs again
      first: Plan.effect(Effect.delay(paysThenAsks, 10), marked),
      second: Plan.settled(Plan.effect(Effect.andThen(Fanout.run(ask), Fanout.run(Plan.call(Pay))), marked))
    })
    const run = Effect.exit(Session.run(Fanout.run(plan, { budget: { costs: { euros: 1 } } }), { id: "s", log }))
    for (const _ of [1, 2]) {
      const fiber = yield* Effect.forkChild(run)
      while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(5)
      for (const { id, state } of yield* Session.questions(log, "s"))
        if (state === "open") yield* Session.answer(log, "s", id, true)
    }
    assert.strictEqual(paid, 1)
  })
)

for (const repeat of ["never", "keyed"] as const)
  it.effect(`a budget counts a call of a child run that a crash cut off, once (repeat: ${repeat})`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const paid = new Set<string>()
      const Pay = Tool.make("pay", {
        contract: Contract.make({ effect: "additive", repeat }),
        cost: { euros: 2 },
        handler: () =>
          Effect.gen(function* () {
            paid.add((yield* Attempt.current).idempotencyKey)
            yield* Effect.sleep(50)
          })
      })
      const paysAfter = (millis: number) =>
        Plan.settled(Plan.effect(Effect.delay(Fanout.run(Plan.call(Pay)), millis), marked))
      const run = (first: number, second: number) =>
        Fanout.start(Plan.all([paysAfter(first), paysAfter(second)]), { budget: { costs: { euros: 3 } } }).pipe(
          Effect.flatMap(({ report }) => report),
          Effect.scoped,
          (program) => Effect.forkChild(Session.run(program, { id: "s", log }))
        )
      yield* run(0, 100)
      yield* TestClock.adjust(10)
      // the next owner takes over during the first payment, and its second handler reaches its child run first
      const next = yield* run(20, 0)
      while (next.pollUnsafe() === undefined) yield* TestClock.adjust(5)
      const { budget } = yield* Fiber.join(next)
      assert.deepStrictEqual([paid.size, budget["euros"]], [1, { limit: 3, used: 2, reserved: 0 }])
    })
  )

it.effect("no other run can spend the budget of an orphan while its undo runs", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const paid: Array<string> = []
    const pays = (name: string, before: number, after: number) => {
      const contract = Contract.compensable({ compensate: () => Effect.sleep(100) })
      const handler = () =>
        Effect.andThen(
          Effect.sync(() => paid.push(name)),
          Effect.sleep(after)
        )
      const plan = Plan.call(Tool.make(name, { contract, cost: { usd: 1 }, handler }))
      return Plan.settled(Plan.effect(Effect.delay(Fanout.run(plan), before), Contract.readOnly))
    }
    const plan = Plan.all({ first: pays("first", 0, 1_000), second: pays("second", 50, 0) })
    const run = (log: Log.Log) =>
      Session.run(Fanout.run(plan, { budget: { costs: { usd: 1 } } }), { id: "s", log, ifRunning: "takeOver" })
    // the clock of the first process never moves
    yield* Effect.forkDetach(Effect.provideService(run(log), Clock.Clock, virtualTime().clock))
    yield* untilQuiet
    const second = yield* Effect.forkChild(run(log))
    yield* Effect.andThen(untilQuiet, TestClock.adjust(1_000))
    yield* Fiber.join(second)
    assert.deepStrictEqual(paid, ["first"])
  }).pipe(withoutLateRequests)
)
