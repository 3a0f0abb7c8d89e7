/**
 * A handler with parallel branches can fail with several errors.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"

it.effect("does not believe that nothing happened if a second error may have acted", () =>
  Effect.gen(function* () {
    const both = Effect.failCause(Cause.combine(Cause.fail({ _tag: "SoldOut" }), Cause.fail({ _tag: "Lost" })))
    const contract = Contract.make({ effect: "additive", failure: { SoldOut: "nothing" } })
    const { calls } = yield* (yield* Fanout.start(Plan.effect(both, contract))).report
    assert.deepStrictEqual(calls[0]!.outcome, { _tag: "Failed", error: { _tag: "Lost" } })
    assert.deepStrictEqual(
      calls[0]!.effects.map(({ state }) => state),
      ["unknown"]
    )
  })
)
