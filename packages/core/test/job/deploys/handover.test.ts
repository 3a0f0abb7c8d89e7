/**
 * A session that is handed over: its process stops working on it, and another one continues.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"

const marked = Contract.make({ effect: "mutating", commit: "marked" })
const settled = <A, E, R>(effect: Effect.Effect<A, E, R>, contract: Contract.Contract) =>
  Plan.settled(Plan.effect(effect, contract))

/** Runs a program, hands it over after `after` milliseconds, and returns the result of the next owner. */
const moved = <A, E>(program: Effect.Effect<A, E>, after = 10) =>
  Effect.gen(function* () {
    const log = Log.memory()
    const run = Session.run(program, { id: "p", log, onInterrupt: "handOver" })
    const first = yield* Effect.forkChild(run)
    yield* TestClock.adjust(after)
    yield* Effect.forkChild(Fiber.interrupt(first))
    yield* TestClock.adjust("5 seconds")
    assert.isDefined(first.pollUnsafe(), "the session was not handed over")
    const second = yield* Effect.forkChild(run)
    yield* TestClock.adjust("1 minute")
    return yield* Fiber.join(second)
  })

/** Counts the starts and ends of an effect. */
const counted = <A, E, R>(effect: Effect.Effect<A, E, R>) => {
  const count = { begun: 0, ended: 0 }
  const run = Effect.suspend(() => {
    count.begun++
    return Effect.tap(effect, () => Effect.sync(() => count.ended++))
  })
  return { count, run }
}

describe("a session that is handed over", () => {
  it.effect("stores calls that end in time, and leaves those that have not begun to the next owner", () =>
    Effect.gen(function* () {
      const first = counted(Effect.sleep(100))
      const second = counted(Effect.sleep(100))
      const plan = Plan.all([
        Plan.effect(first.run, Contract.irreversible),
        Plan.effect(second.run, Contract.irreversible)
      ])
      yield* moved(Fanout.run(plan, { concurrency: 1 }))
      assert.deepStrictEqual(
        [first.count, second.count],
        [
          { begun: 1, ended: 1 },
          { begun: 1, ended: 1 }
        ]
      )
    })
  )

  it.effect("ends calls that take too long, and the next owner continues as after a crash", () =>
    Effect.gen(function* () {
      const reads = counted(Effect.sleep("10 seconds"))
      const acts = counted(Effect.sleep("10 seconds"))
      const plan = Plan.all({
        reads: settled(reads.run, Contract.readOnly),
        acts: settled(acts.run, Contract.irreversible)
      })
      const outcomes = yield* moved(Fanout.run(plan))
      assert.deepStrictEqual([reads.count.begun, acts.count.begun], [2, 1])
      assert.deepStrictEqual([outcomes.reads._tag, outcomes.acts._tag], ["Succeeded", "Unknown"])
    })
  )

  it.effect("refuses effects at the gate, so that nothing is in doubt", () =>
    Effect.gen(function* () {
      const effect = counted(Effect.void)
      const acts = Effect.andThen(Effect.sleep(100), Commit.run(effect.run))
      assert.strictEqual((yield* moved(Fanout.run(settled(acts, marked))))._tag, "Succeeded")
      assert.deepStrictEqual(effect.count, { begun: 1, ended: 1 })
    })
  )

  it.effect("waits for an effect that has passed the gate", () =>
    Effect.gen(function* () {
      const effect = counted(Effect.sleep(100))
      const outcome = yield* moved(Fanout.run(settled(Commit.run(effect.run), marked)))
      assert.strictEqual(outcome._tag, "Succeeded")
      assert.deepStrictEqual(effect.count, { begun: 1, ended: 1 })
    })
  )

  it.effect("begins no further fan-out, also in a handler", () =>
    Effect.gen(function* () {
      const next = counted(Effect.void)
      const later = Fanout.run(Plan.effect(next.run, Contract.readOnly))
      const works = Effect.sleep(100)
      const handler = Effect.andThen(works, Effect.orDie(later))
      const program = Effect.all(
        [
          Effect.andThen(Fanout.run(Plan.effect(works, Contract.readOnly)), later),
          Fanout.run(Plan.effect(handler, Contract.readOnly))
        ],
        { concurrency: 2 }
      )
      const log = Log.memory()
      const first = yield* Effect.forkChild(Session.run(program, { id: "p", log, onInterrupt: "handOver" }))
      yield* TestClock.adjust(10)
      yield* Effect.forkChild(Fiber.interrupt(first))
      yield* TestClock.adjust(200)
      assert.isDefined(first.pollUnsafe(), "nothing was left to wait for")
      assert.strictEqual(next.count.begun, 0)
    })
  )

  it.effect("leaves at once if only people are waited for", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const asks = Fanout.run(Plan.effect(Question.ask({ prompt: "Which?", schema: Schema.Number }), Contract.readOnly))
      const slow = Session.step("slow", Effect.never, { success: Schema.Void })
      const run = Session.run(Effect.all([asks, slow], { concurrency: 2 }), {
        id: "p",
        log,
        drain: 0,
        onInterrupt: "handOver"
      })
      const fiber = yield* Effect.forkChild(run)
      yield* TestClock.adjust(10)
      yield* Fiber.interrupt(fiber)
      yield* Session.answer(log, "p", "p.1/?0", 1)
      const [question] = yield* Session.questions(log, "p")
      assert.strictEqual(question?.state, "open")
    })
  )

  it.effect("undoes nothing before the next owner does, and then once", () =>
    Effect.gen(function* () {
      const undo = counted(Effect.sleep("10 seconds"))
      const contract = Contract.make({ effect: "mutating", compensate: () => undo.run })
      const plan = Plan.atomic(
        Plan.all({ acts: Plan.effect(Effect.void, contract), fails: Plan.effect(Effect.fail("no"), Contract.readOnly) })
      )
      const failed = Effect.map(Effect.flip(Fanout.run(plan, { undo: "1 minute" })), (error) =>
        error._tag === "FanoutError" ? error.report.calls[0]?.effects.map(({ state }) => state) : error
      )
      assert.deepStrictEqual(yield* moved(failed), ["compensated"])
      assert.deepStrictEqual(undo.count, { begun: 2, ended: 1 })
    })
  )

  it.effect("asks at the interruption whether to hand over or to stop", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const begun = yield* Deferred.make<void>()
      const program = Fanout.run(
        settled(Effect.andThen(Deferred.succeed(begun, undefined), Effect.never), Contract.readOnly)
      )
      const fiber = yield* Effect.forkChild(Session.run(program, { id: "p", log, onInterrupt: () => "stop" }))
      yield* Deferred.await(begun)
      yield* Fiber.interrupt(fiber)
      const [run] = yield* Session.runs(log, "p")
      assert.strictEqual(run?.state, "ended")
    })
  )
})

it.effect("a handover stores the answer of a handler that is still cleaning up", () =>
  Effect.gen(function* () {
    const { count, run } = counted(
      Effect.as(
        Effect.addFinalizer(() => Effect.sleep(2_500)),
        "sent"
      )
    )
    const outcome = yield* moved(Effect.scoped(Fanout.run(settled(run, Contract.irreversible), { drain: "4 seconds" })))
    assert.deepStrictEqual([outcome, count.begun], [{ _tag: "Succeeded", value: "sent" }, 1])
  })
)
