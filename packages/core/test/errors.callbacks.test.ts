/**
 * A function of the user that throws is reported. It neither ends the process nor keeps a fan-out from returning.
 */
import { assert, it } from "@effect/vitest"
import { Attempt, Plan, Questions } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { ok, reading, reportOf } from "./support.ts"

const throws = (): never => {
  throw new Error("a bug")
}

it.effect("an answering function that throws denies the question", () =>
  Effect.gen(function* () {
    const { calls } = yield* Effect.provide(
      reportOf(ok(1), { approval: "always" }),
      Questions.answering<never, never>(throws)
    )
    assert.deepStrictEqual(calls[0]!.outcome, { _tag: "Denied", why: "a bug" })
  })
)

for (const hook of ["onStop", "onBound"] as const)
  it.effect(`a listener of ${hook} that throws is reported as a failed cleanup`, () =>
    Effect.gen(function* () {
      const handler = Effect.gen(function* () {
        ;(yield* Attempt.current)[hook](throws)
        yield* Effect.uninterruptible(Effect.sleep(90))
      })
      const plan = Plan.firstSuccess([Plan.effect(handler, reading), ok(1, 5)])
      const { calls, status } = yield* reportOf(plan, { drain: 100 })
      assert.deepStrictEqual([status, calls[0]!.outcome._tag], ["succeeded", "Cancelled"])
      assert.include(calls[0]!.cleanup, "a bug")
    })
  )
