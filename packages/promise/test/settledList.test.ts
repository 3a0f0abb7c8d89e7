/**
 * A plan that is data may have a list under `settled`.
 */
import { assert, it } from "@effect/vitest"
import { contract, run, tool } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"

it("lets each child of the list finish, and gives their outcomes by id", async () => {
  const tools = [
    tool({ name: "fails", contract: contract.readOnly, execute: () => Promise.reject(new Error("no")) }),
    tool({ name: "slow", contract: contract.readOnly, execute: () => sleep(100, "done") })
  ]
  const report = await run({ settled: tools.map(({ name }) => ({ id: name, call: name })) }, { tools })
  const { fails, slow } = report.value as any
  assert.deepStrictEqual([fails.error.cause.message, slow], ["no", { _tag: "Succeeded", value: "done" }])
})
