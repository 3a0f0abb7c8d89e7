import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"

const setUp = () => {
  const did: Array<unknown> = []
  const options = {
    parameters: Schema.Int,
    contract: Contract.irreversible,
    handler: (n: number) => Effect.sync(() => did.push(n))
  }
  const Pay = Tool.make("pay", options)
  const settle = (listed: Tool.Any, called = Pay) =>
    Fanout.call(
      Tool.composite("settle", {
        tools: [listed],
        handler: () => Fanout.run(Plan.all([Plan.settled(Plan.call(called, 1)), Plan.call(called, 2)]))
      })
    )
  return { did, options, Pay, settle }
}

describe("a tool made of tools", () => {
  it.effect("applies a listed guard once, whether or not its handler names it", () =>
    Effect.gen(function* () {
      const { did, Pay, settle } = setUp()
      const Guarded = Tool.guarded(Pay, (reach) => (did.push("guard"), reach))
      for (const called of [Pay, Guarded]) {
        yield* settle(Guarded, called)
        assert.deepStrictEqual(did.splice(0), ["guard", 1, "guard", 2])
      }
    })
  )

  it.effect("asks for a listed approval, and continues after a restart", () =>
    Effect.gen(function* () {
      const { did, options, settle } = setUp()
      const log = Log.memory()
      const run = Session.run(settle(Tool.make("pay", { ...options, approval: (n) => n > 1 })), { id: "a", log })
      assert.deepStrictEqual([(yield* Effect.flip(run))._tag, did], ["Suspended", [1]])
      yield* Session.answer(log, "a", (yield* Session.questions(log, "a"))[0]!.id, true)
      yield* run
      assert.deepStrictEqual(did, [1, 2])
    })
  )
})
