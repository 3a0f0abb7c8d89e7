/**
 * The child runs of promise tools keep the guarantees of their parent.
 */
import { assert, it } from "@effect/vitest"
import { call, composite, contract, run, tool } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import { agent } from "./asking.ts"

it("a tool made of tools stays within the concurrency of its run", async () => {
  let [running, most] = [0, 0]
  const execute = async () => {
    most = Math.max(most, ++running)
    await sleep(5)
    running--
  }
  const work = tool({ name: "work", contract: contract.readOnly, execute })
  const many = composite({
    name: "many",
    tools: [work],
    execute: async (_, { fanout }) =>
      (await Promise.all(Array.from({ length: 12 }, () => fanout(call(work, {}))))).length
  })
  const { value } = await run(call(many, {}), { concurrency: 3 })
  assert.deepStrictEqual([value, most], [12, 3])
})

it("no write starts while an earlier one is left behind, and the next starts once it has ended", async () => {
  const ends = Promise.withResolvers<void>()
  const stuck = tool({ name: "stuck", contract: contract.irreversible, timeout: 5, execute: () => ends.promise })
  const write = tool({ name: "write", contract: contract.irreversible, execute: () => "written" })
  const both = agent(async ({ fanout }) => {
    await fanout(call(stuck, {}), { drain: 5 })
    const blocked = await fanout(call(write, {}))
    ends.resolve()
    await sleep(5)
    return [blocked.calls[0]!.error?._tag, (await fanout(call(write, {}))).value]
  })
  assert.deepStrictEqual((await run(call(both, {}), { tools: [both, stuck, write] })).value, [
    "WriteBlocked",
    "written"
  ])
})

it("a retry sends no second mail", async () => {
  let mails = 0
  const mail = tool({ name: "mail", contract: contract.irreversible, execute: () => ++mails })
  const flaky = agent(async ({ fanout }) => {
    await fanout(call(mail, {}))
    throw new Error("flaky")
  }, contract.idempotent)
  const { calls } = await run(call(flaky, {}, { retry: 2 }), { tools: [flaky, mail] })
  assert.deepStrictEqual([mails, calls[0]!.attempts], [1, 1])
})
