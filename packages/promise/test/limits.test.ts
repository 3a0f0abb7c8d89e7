import { assert, it } from "@effect/vitest"
import { atomic, call, contract, type Plan, run, tool } from "@toolscope/promise"

it("a plan from the builders has no limits, and the same plan as data has", async () => {
  const look = tool({ name: "look", contract: contract.readOnly, execute: () => 1 })
  const nested = (levels: number): Plan => (levels === 0 ? call(look) : atomic(nested(levels - 1)))
  assert.strictEqual((await run(nested(2_600), { tools: [look] })).value, 1)
  const { faults } = await run(JSON.parse(JSON.stringify(nested(2_600))) as object, { tools: [look] })
  assert.deepStrictEqual(
    faults?.map(({ message }) => message),
    ["the document is nested too deeply: at most 2,500 levels"]
  )
})
