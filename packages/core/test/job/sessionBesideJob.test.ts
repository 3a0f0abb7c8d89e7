/**
 * Planners' sessions beside a stored program.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

describe("a session that was opened outside a stored program", () => {
  it.effect("refuses plans of that program, because its log would not have them", () =>
    Effect.gen(function* () {
      let started = 0
      const plan = Plan.effect(
        Effect.sync(() => ++started),
        Contract.readOnly
      )
      const session = yield* Session.make({ id: "s" })
      for (const asks of [session.fanout(plan), session.replan(plan)]) {
        const error = yield* Effect.flip(Session.run(asks, { id: "p", log: Log.memory() }))
        assert(error._tag === "SessionError")
        assert.strictEqual(error.reason._tag, "OutsideProgram")
      }
      assert.strictEqual(started, 0)
      assert.strictEqual(yield* session.fanout(plan), 1)
    }).pipe(Effect.scoped)
  )

  it.effect("runs plans inside a step or a handler, whose result the log has", () =>
    Effect.gen(function* () {
      const session = yield* Session.make({ id: "s" })
      const one = Effect.orDie(session.fanout(Plan.effect(Effect.succeed(1), Contract.readOnly)))
      const step = Session.step("one", one, { success: Schema.Number })
      const handler = Fanout.run(Plan.effect(one, Contract.readOnly))
      assert.deepStrictEqual(yield* Session.run(Effect.all([step, handler]), { id: "p", log: Log.memory() }), [1, 1])
    }).pipe(Effect.scoped)
  )
})
