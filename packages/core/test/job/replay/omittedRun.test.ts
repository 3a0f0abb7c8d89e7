/**
 * A tool made of tools has no timeout, so a replay must not wait forever for a child run that its new handler omits.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"

it.effect("diverges if an omitted child run holds back the result of another", () =>
  Effect.gen(function* () {
    const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.void })
    const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler: () => Effect.void })
    const log = Log.memory()
    const run = (tools: ReadonlyArray<typeof Read | typeof Pay>) => {
      const handler = () => Effect.forEach(tools, (tool) => Fanout.call(tool as typeof Read, {}), { concurrency: 2 })
      return Session.run(Fanout.call(Tool.composite("both", { tools, handler }), {}), { id: "s", log })
    }
    yield* Effect.flip(run([Read, Pay]))
    const fiber = yield* Effect.forkChild(Effect.flip(run([Read])))
    for (let i = 0; i < 30; i++) yield* TestClock.adjust("1 second")
    assert.strictEqual((yield* Fiber.join(fiber))._tag, "Diverged")
    assert.strictEqual((yield* Effect.flip(run([Read, Pay])))._tag, "Suspended")
  })
)
