/**
 * The option `stop` of `Session.run`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { tripOf } from "./trip.ts"

const id = "trip"

describe("a session that replays only to stop", () => {
  const stopped = (
    program: Effect.Effect<unknown, unknown>,
    moment: Effect.Effect<unknown>,
    then: Effect.Effect<unknown>
  ) =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* Effect.raceFirst(Session.run(program, { id, log, onInterrupt: "handOver", drain: 0 }), moment)
      yield* then
      yield* Effect.exit(Session.run(program, { id, log, stop: true }))
      return yield* Session.status(log, id)
    })

  it.live("continues no branch while another one catches up", () =>
    Effect.gen(function* () {
      const [first, second] = [tripOf(), tripOf()]
      const slow = Effect.replicateEffect(Effect.yieldNow, 200)
      const program = Effect.all(
        [Effect.andThen(first.booking, first.payment), Effect.all([slow, second.booking, second.payment])],
        { concurrency: 2 }
      )
      const confirm = Effect.all([first.isConfirmed.open, second.isConfirmed.open])
      assert.strictEqual(yield* stopped(program, second.isBooked.await, confirm), "interrupted")
      assert.deepStrictEqual([...first.ledger, ...second.ledger], ["book", "undo", "book", "undo"])
    })
  )

  it.live("continues no nested program", () =>
    Effect.gen(function* () {
      const [inner, outer] = [tripOf(), tripOf()]
      const slow = Effect.replicateEffect(Effect.yieldNow, 200)
      const nested = Session.run(Effect.andThen(inner.booking, inner.payment), { id: "inner", log: Log.memory() })
      const program = Effect.all([nested, Effect.andThen(slow, outer.booking)], { concurrency: 2 })
      yield* stopped(program, outer.isBooked.await, inner.isConfirmed.open)
      assert.deepStrictEqual(inner.ledger, ["book", "undo"])
    })
  )

  it.live("runs the plans of its finalizers", () =>
    Effect.gen(function* () {
      const { booking, isBooked, ledger, payment } = tripOf()
      const program = Effect.onInterrupt(booking, () => payment)
      assert.strictEqual(yield* stopped(program, isBooked.await, Effect.void), "interrupted")
      assert.deepStrictEqual(ledger, ["book", "undo", "pay"])
    })
  )
})
