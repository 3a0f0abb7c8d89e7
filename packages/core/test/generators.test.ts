import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"

const run = (execute: () => AsyncGenerator<unknown, unknown>) =>
  Fanout.call(Tool.fromPromise("mail", { contract: Contract.irreversible, execute }))

async function* steps(end: () => unknown) {
  yield "sending"
  yield await Promise.resolve("sent")
  return end()
}

it.effect("a generator answers with what it returns, or else with its last value, and fails with what it throws", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* run(() => steps(() => 7)), 7)
    assert.strictEqual(yield* run(() => steps(() => undefined)), "sent")
    assert.include(
      (yield* Effect.flip(run(() => steps(() => Promise.reject(new Error("bounced")))))).message,
      "bounced"
    )
  })
)
