/**
 * A tool behaves the same whether its module exports a list or a layer.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool, Toolset } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { build } from "../src/internal/tools/toolModules.ts"

for (const form of ["list", "layer"])
  it.effect(`a handover leaves a call that waits for its rate limit to the next owner, with tools in a ${form}`, () =>
    Effect.gen(function* () {
      let mails = 0
      const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.sync(() => ++mails) })
      const list = [RateLimit.tool(Mail, { key: form, limit: 1, window: "20 seconds" })]
      const [found] = yield* build({ path: "", tools: form === "list" ? list : Toolset.layer(Effect.succeed(list)) })
      const mail = Plan.call(found!.tool as typeof Mail)
      const options = { id: "s", log: Log.memory(), onInterrupt: "handOver" } as const
      const run = Effect.forkChild(Session.run(Fanout.run(Plan.all([mail, mail])), options))

      const first = yield* run
      yield* TestClock.adjust(100)
      yield* Effect.forkChild(Fiber.interrupt(first))
      yield* TestClock.adjust("10 seconds")
      assert.strictEqual(mails, 1)

      const second = yield* run
      yield* TestClock.adjust("1 minute")
      assert.deepStrictEqual(yield* Fiber.join(second), [1, 2])
    })
  )
