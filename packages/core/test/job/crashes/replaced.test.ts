/**
 * A session belongs to the process that ran it last. A second run with the same log stands for another process.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"

const twice = <A, E>(program: Effect.Effect<A, E>) => {
  const log = Log.memory()
  const one = Session.run(program, { id: "s", log, ifRunning: "takeOver" })
  return Effect.all([Effect.flip(one), one], { concurrency: 2 })
}

describe("a process whose session another process has taken over", () => {
  it.live("lets no further effect start", () =>
    Effect.gen(function* () {
      let effects = 0
      const marked = Contract.make({ effect: "additive", commit: "marked" })
      const handler = Effect.delay(Commit.run(Effect.sync(() => ++effects)), 10)
      const [error, value] = yield* twice(Fanout.run(Plan.effect(handler, marked)))
      assert.deepInclude(error, { _tag: "LogError", reason: new Log.Replaced({ session: "s" }) })
      assert.deepStrictEqual([value, effects], [1, 1])
    })
  )

  it.live("undoes nothing: the other process continues with these effects", () =>
    Effect.gen(function* () {
      let undone = 0
      const undo = () => Effect.sync(() => ++undone)
      const contract = Contract.make({ effect: "additive", commit: "marked", compensate: undo })
      const book = Plan.effect(Commit.run(Effect.succeed("booked")), contract)
      const pay = Plan.effect(Effect.delay(Commit.run(Effect.succeed("paid")), 20), contract)
      const log = Log.memory()
      const one = Session.run(Fanout.run(Plan.atomic(Plan.all({ book, pay }))), { id: "s", log, ifRunning: "takeOver" })
      const [error, value] = yield* Effect.all([Effect.flip(one), Effect.delay(one, 10)], { concurrency: 2 })
      assert.deepInclude(error, { _tag: "LogError", reason: new Log.Replaced({ session: "s" }) })
      assert.deepStrictEqual([value.book, undone], ["booked", 0])
    })
  )
})
