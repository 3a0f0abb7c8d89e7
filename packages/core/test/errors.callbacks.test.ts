/**
 * A function of the user that throws is reported. It neither ends the process nor keeps a fan-out from returning.
 */
import { assert, it } from "@effect/vitest"
import { Questions } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { ok, reportOf } from "./support.ts"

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
