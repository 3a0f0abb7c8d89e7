import { assert, expect, it } from "@effect/vitest"
import * as z from "zod"
import { call, contract, openLog, release, run, runSession, tool } from "../src/index.ts"

const pay = tool({
  name: "pay",
  parameters: z.object({ order: z.string() }),
  contract: contract.once(["order"], { repeat: "keyed", keyLasts: Infinity, mergeTries: true, probeSeesAll: false }),
  execute: (_, { requestId }) => requestId
})
const plan = call(pay, { order: "7" })

it("gives a receipt only to its owner, whose payment a release can name", async () => {
  await using log = await openLog()
  const click = (id: string, owner: string) => run(plan, { session: { id, log }, owner })
  const { value } = await click("1", "ada")
  assert.deepStrictEqual([(await click("2", "ada")).value, (await click("3", "bob")).status], [value, "failed"])
  await expect(click("1", "bob")).rejects.toThrow("another owner")
  const inProgram = await runSession((session) => session.run(plan), { id: "4", log, owner: "bob", tools: [pay] })
  assert.strictEqual(inProgram.status, "failed")
  await expect(release(log, "pay", "7", { requestId: undefined! })).rejects.toThrow("requestId must be a string")
  assert.isFalse(await release(log, "pay", "7", { requestId: "another" }))
  assert.isTrue(await release(log, "pay", "7", { requestId: value! }))
})

it("refuses an owner that guards nothing", async () => {
  await using log = await openLog()
  const session = { id: "1", log, owner: 7 }
  await expect(run(plan, { session })).rejects.toThrow("put owner beside session")
  await expect(run(plan, { owner: "ada" })).rejects.toThrow("owner needs the option session")
  await expect(run(plan, { session, owner: "" })).rejects.toThrow("owner must be a string that is not empty")
})
