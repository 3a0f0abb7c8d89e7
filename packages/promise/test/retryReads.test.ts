import { expect, it } from "@effect/vitest"
import { call, contract, openLog, runSession, type SessionContext, tool } from "../src/index.ts"

it.each([
  [true, "pay read read"],
  [false, "pay read"]
])("runSession with retryReads: %s, run twice, does: %s", async (retryReads, expected) => {
  await using log = await openLog()
  const did: Array<string> = []
  const pay = tool({ name: "pay", contract: contract.irreversible, execute: async () => did.push("pay") })
  const read = tool({
    name: "read",
    contract: contract.readOnly,
    execute: async () => {
      if (did.push("read") === 2) throw new Error("the index is being rebuilt")
      return "found"
    }
  })
  const job = async ({ run }: SessionContext) => {
    await run(call(pay))
    const { value } = await run(call(read))
    if (value === undefined) throw new Error("nothing was read")
    return value
  }
  const runJob = () => runSession(job, { id: "order", log, tools: [pay, read], retryReads }).catch(() => "failed")
  expect([await runJob(), await runJob()]).toEqual(["failed", retryReads ? "found" : "failed"])
  expect(did.join(" ")).toBe(expected)
})

it("runSession refuses a retryReads that is no boolean", async () => {
  await using log = await openLog()
  const options = { id: "order", log, tools: [], retryReads: "yes" as never }
  await expect(runSession(() => 1, options)).rejects.toThrow("retryReads must be true or false")
})
