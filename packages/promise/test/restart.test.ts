import { assert, it } from "@effect/vitest"
import { call, contract, openLog, run, tool } from "@toolscope/promise"
import * as z from "zod"

it("suspends a tool that commits at start only if it promises that it may restart, and is not stored", async () => {
  const asking = (mayRestart: boolean) =>
    tool({
      name: "pay",
      contract: contract.irreversible,
      execute: (_, { ask }) => ask({ prompt: "How much?", schema: z.number(), mayRestart })
    })
  assert.notStrictEqual((await run(call(asking(false)))).status, "suspended")

  assert.strictEqual((await run(call(asking(true)))).calls[0]!.outcome, "Suspended")
  const session = { id: "order", log: await openLog() }
  assert.notStrictEqual((await run(call(asking(true)), { session })).status, "suspended")
})
