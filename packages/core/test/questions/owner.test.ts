import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"

describe("the log of a session", () => {
  it.effect("is not changed by a program that differs from the one that began it", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Plan.effect(Question.ask({ prompt: "How many?", schema: Schema.Number }), Contract.readOnly)
      const right = Session.run(Fanout.run(Plan.all({ ask })), { id: "s", log, ifRunning: "takeOver" })
      const wrong = Session.run(Fanout.run(Plan.all({ other: ask })), { id: "s", log, ifRunning: "takeOver" })
      assert.strictEqual((yield* Effect.flip(right))._tag, "Suspended")
      const ticks = yield* log.read("s")
      assert.strictEqual((yield* Effect.flip(wrong))._tag, "Diverged")
      assert.deepStrictEqual(yield* log.read("s"), ticks)
      yield* Session.answer(log, "s", "s.1/ask?0", 5)
      assert.deepStrictEqual(yield* right, { ask: 5 })
    })
  )

  it.effect("tells which calls it had started if a run now starts others", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Plan.effect(Question.ask({ prompt: "How many?", schema: Schema.Number }), Contract.readOnly)
      const program = Fanout.run(Plan.all({ a: ask, b: ask }))
      yield* Effect.flip(Session.run(program, { id: "s", log, ifRunning: "takeOver" }))
      const changed: Log.Log = {
        ...log,
        open: (id) =>
          Effect.map(log.open(id), (opened) => ({
            ...opened,
            ticks: JSON.parse(
              JSON.stringify(opened.ticks).replace('"starts":[1,2]', '"starts":[2]')
            ) as typeof opened.ticks
          }))
      }
      const error = yield* Effect.flip(Session.run(program, { id: "s", log: changed }))
      assert.strictEqual(
        error.message,
        "s.1 differs from its log: it now starts /a, /b instead of /b; run the session with the program that began it"
      )
    })
  )

  it.effect("gives no result to an owner that was replaced, and ends its program", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const seen: Array<string> = []
      const slow = Fanout.run(Plan.effect(Effect.as(Effect.sleep(400), "found"), Contract.readOnly))
      const program = (owner: string) => Effect.tap(slow, () => Effect.sync(() => seen.push(owner)))
      const first = yield* Effect.forkChild(
        Effect.flip(Session.run(program("first"), { id: "s", log, ifRunning: "takeOver" }))
      )
      yield* TestClock.adjust(100)
      const second = yield* Effect.forkChild(Session.run(program("second"), { id: "s", log, ifRunning: "takeOver" }))
      yield* TestClock.adjust(1000)
      const error = yield* Fiber.join(first)
      assert.strictEqual(error._tag === "LogError" && error.reason._tag, "Replaced")
      assert.strictEqual(yield* Fiber.join(second), "found")
      assert.deepStrictEqual(seen, ["second"])
    })
  )

  it.effect("brings an answer to a program that waits for it in this process", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Plan.effect(Question.ask({ prompt: "How many?", schema: Schema.Number }), Contract.readOnly)
      const program = Effect.scoped(Effect.flatMap(Fanout.start(ask), ({ result }) => result))
      const running = yield* Effect.forkChild(Session.run(program, { id: "s", log, ifRunning: "takeOver" }))
      yield* TestClock.adjust(100)
      yield* Session.answer(log, "s", "s.1/?0", 5)
      yield* TestClock.adjust(2000)
      assert.strictEqual(yield* Fiber.join(running), 5)
    })
  )
})
