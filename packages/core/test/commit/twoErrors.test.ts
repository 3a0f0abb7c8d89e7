/**
 * A handler with parallel branches or finalizers can fail with several errors. We assume that it may have acted,
 * unless every error rules that out.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"

const order = Contract.make({ effect: "additive", failure: { SoldOut: "nothing" } })
const soldOut = Cause.fail({ _tag: "SoldOut" })
const bug = Cause.die("the rollback failed")

for (const [name, contract, second, expected] of [
  ["a second error that may have acted", order, Cause.fail({ _tag: "Lost" }), ["Failed", "Lost", "unknown"]],
  ["another such error", order, Cause.fail({ _tag: "SoldOut", at: 2 }), ["Failed", "SoldOut"]],
  ["a defect", order, bug, ["Unknown", "CallError", "unknown"]],
  ["a defect in a tool that only reads", Contract.readOnly, bug, ["Failed", "SoldOut"]]
] as const)
  it.effect(`a "nothing happened" error followed by ${name}: ${expected.join(", ")}`, () =>
    Effect.gen(function* () {
      const both = Effect.failCause(Cause.combine<{ _tag: string }, { _tag: string }>(soldOut, second))
      const { effects, outcome } = (yield* (yield* Fanout.start(Plan.effect(both, contract))).report).calls[0]!
      const { _tag } = (outcome as { readonly error: { readonly _tag: string } }).error
      assert.deepStrictEqual<unknown>([outcome._tag, _tag, ...effects.map(({ state }) => state)], expected)
    })
  )
