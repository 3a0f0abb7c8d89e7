/**
 * A version of Effect that lacks a private field of its fibers.
 */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { Contract, Fanout, Tool } from "../../src/index.ts"
import { checkFiberInternals } from "../../src/internal/data/effectPrivate.ts"

it.each(["_stack", "_observers", "_parent", "currentOpCount"])("names the tested versions if %s is gone", (name) => {
  const fiber = Effect.runFork(Effect.void)
  checkFiberInternals(fiber)
  Reflect.deleteProperty(fiber, name)
  assert.throws(() => checkFiberInternals(fiber), new RegExp(`no ${name}, .* tested with effect@~4`))
})

it("starts no call on such a fiber", async () => {
  let payments = 0
  const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => Effect.sync(() => payments++) })
  const program = Effect.withFiber((fiber) => {
    Reflect.deleteProperty(fiber, "_parent")
    return Fanout.call(Pay)
  })
  const cause = await Effect.runPromise(Effect.flip(Effect.sandbox(program)))
  assert.include(Cause.pretty(cause), "have no _parent")
  assert.strictEqual(payments, 0)
})
