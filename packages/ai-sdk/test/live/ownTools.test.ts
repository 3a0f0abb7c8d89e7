/**
 * Tools of `@toolscope/promise` in the adapter.
 */
import { assert, describe, expect, expectTypeOf, it } from "@effect/vitest"
import { codeTool } from "@toolscope/code/promise"
import { all, atomic, call, composite, contract, tool, type ToolOptions } from "@toolscope/promise"
import { generateText, type ModelMessage, tool as sdkTool } from "ai"
import * as z from "zod"
import { toolscope } from "../../src/index.ts"
import { both, modelOf, said, toldIn } from "../support.ts"

const parameters = z.object({ amount: z.number().transform((euros) => euros * 100) })
const ping = sdkTool({ inputSchema: z.object({}), execute: () => "pong" })
const payment = said("p", "pay", { amount: 2 })

const openBank = (more: Partial<ToolOptions<"pay", typeof parameters>> = {}) => {
  const ledger: Array<number> = []
  const pay = tool({
    name: "pay",
    parameters,
    contract: contract.irreversible,
    ...more,
    execute: ({ amount }) => ({ receipt: ledger.push(amount) })
  })
  return { ledger, pay }
}

describe.each(both)("a promise tool in %s", (_, generate) => {
  it("runs beside a tool of the SDK, with parameters that are transformed once", async () => {
    const { ledger, pay } = openBank()
    await using ts = await toolscope({ pay, ping }, { contracts: { ping: "readOnly" } })
    const { model } = modelOf([payment, said("bad", "pay", { amount: "x" }), said("ping")], "done")
    const { bad, ...results } = (await generate({ model, tools: ts.tools })).results
    assert.deepStrictEqual(results, { p: [{ receipt: 1 }], ping: ["pong"] })
    assert.include(String(bad), "/amount")
    assert.deepStrictEqual(ledger, [200])
  })

  it.each([true, false])("waits for its approval, which is answered with %s", async (approved) => {
    const { ledger, pay } = openBank({ approval: ({ amount }) => amount > 100 })
    await using ts = await toolscope({ pay })
    const { model } = modelOf([said("small", "pay", { amount: 1 })], [payment], "done")
    const first = await generate({ model, tools: ts.tools })
    assert.deepStrictEqual(ledger, [100])
    const { approvalId } = first.parts.find(({ type }) => type === "tool-approval-request")
    const reply: ModelMessage = { role: "tool", content: [{ type: "tool-approval-response", approvalId, approved }] }
    await generate({ model, tools: ts.tools, messages: [{ role: "user", content: "go" }, ...first.messages, reply] })
    assert.deepStrictEqual(ledger, approved ? [100, 200] : [100])
  })

  it("leaves the approval of a reviewer to onQuestion", async () => {
    const { ledger, pay } = openBank({ approval: "always", approver: "reviewer" })
    await using ts = await toolscope({ pay }, { onQuestion: ({ id }, { deny }) => deny(id, { reason: "too much" }) })
    const { results } = await generate({ model: modelOf([payment], "done").model, tools: ts.tools })
    assert.include(String(results.p), "too much")
    assert.deepStrictEqual(ledger, [])
  })

  it("shows authorize the parameters of its handler", async () => {
    const { ledger, pay } = openBank()
    await using ts = await toolscope(
      { pay },
      { authorize: ({ params }) => (Object(params).amount > 100 ? "deny" : "allow") }
    )
    await generate({ model: modelOf([payment], [said("q", "pay", { amount: 1 })], "done").model, tools: ts.tools })
    assert.deepStrictEqual(ledger, [100])
  })

  it("is not repeated after a lost response", async () => {
    let payments = 0
    const execute = () => Promise.reject(Object.assign(new Error(`lost ${++payments}`), { code: "ECONNRESET" }))
    await using ts = await toolscope({
      pay: tool({ name: "pay", parameters, contract: contract.irreversible, execute })
    })
    await generate({ model: modelOf([payment], [{ ...payment, id: "again" }], "done").model, tools: ts.tools })
    assert.strictEqual(payments, 1)
  })

  it("is undone by its own compensate", async () => {
    const { ledger, pay } = openBank({ compensate: ({ params }): number => ledger.push(-params.amount) })
    const fail = tool({ name: "fail", contract: contract.readOnly, execute: () => Promise.reject(new Error("no")) })
    await using ts = await toolscope(
      { pay, fail },
      { concurrency: 1, plan: (calls) => atomic(all(calls.map(({ plan }) => plan))) }
    )
    await generate({ model: modelOf([payment, said("fail")], "done").model, tools: ts.tools })
    assert.deepStrictEqual(ledger, [200, -200])
  })

  it("may be made of tools, and be called by a program", async () => {
    const { ledger, pay } = openBank()
    const order = composite({
      name: "order",
      tools: [pay],
      execute: async (_, { fanout }) => (await fanout(call(pay, { amount: 3 }))).value
    })
    await using direct = await toolscope({ order })
    const { results } = await generate({ model: modelOf([said("order")], "done").model, tools: direct.tools })
    assert.deepStrictEqual(results, { order: [{ receipt: 1 }] })
    await using coded = await toolscope({ pay }, { code: codeTool })
    const program = said("c", "run_code", { code: "return await tools.pay({ amount: 4 })" })
    await generate({ model: modelOf([program], "done").model, tools: coded.tools })
    assert.deepStrictEqual(ledger, [300, 400])
  })
})

it("gives the model the schema and the toModelOutput of a promise tool, and the application its typed value", async () => {
  const { pay } = openBank({ toModelOutput: () => "paid" })
  await using ts = await toolscope({ pay })
  const { model } = modelOf([payment])
  const { responseMessages, staticToolResults } = await generateText({ model, prompt: "Pay", tools: ts.tools })
  expectTypeOf(staticToolResults[0]!.output).toEqualTypeOf<{ receipt: number }>()
  expect(model.doGenerateCalls[0]!.tools![0]).toMatchObject({ inputSchema: { required: ["amount"] } })
  assert.deepStrictEqual(toldIn(responseMessages), [["p", 'text: "paid"']])
})

it.each([
  ["alone", []],
  ["beside another call", [said("ping")]]
])("gives toModelOutput and the application the value itself, not its JSON (%s)", async (_, others) => {
  const receipt = { at: new Date(0), cents: 200n }
  const pay = tool({
    name: "pay",
    contract: contract.irreversible,
    execute: () => receipt,
    toModelOutput: ({ at }: typeof receipt) => `paid in ${at.getUTCFullYear()}`
  })
  await using ts = await toolscope({ pay, ping })
  const { model } = modelOf([said("pay"), ...others])
  const { responseMessages, toolResults } = await generateText({ model, prompt: "Pay", tools: ts.tools })
  assert.deepStrictEqual(toolResults[0]!.output, receipt)
  assert.deepStrictEqual(toldIn(responseMessages)[0], ["pay", 'text: "paid in 1970"'])
})

it.each([
  ["throws", () => assert.fail("a bug")],
  ["returns nothing", () => undefined as never]
])("tells the model of the payment if toModelOutput %s", async (_, toModelOutput) => {
  await using ts = await toolscope({ pay: openBank({ toModelOutput }).pay })
  const { responseMessages } = await generateText({ model: modelOf([payment]).model, prompt: "Pay", tools: ts.tools })
  const told = String(toldIn(responseMessages))
  assert.include(told, "The call succeeded, so do not repeat it")
  assert.notInclude(told, "receipt")
})

it("does not drop the approvalExpires of a promise tool", async () => {
  await using ts = await toolscope({ pay: openBank({ approval: "always", approvalExpires: "1 minute" }).pay })
  await expect(generateText({ model: modelOf([payment]).model, prompt: "Pay", tools: ts.tools })).rejects.toThrow(
    "ts.toolApproval"
  )
})

it("refuses a second name or contract for a promise tool", async () => {
  const { pay } = openBank()
  await expect(toolscope({ charge: pay })).rejects.toThrow("tools.charge is named pay")
  await expect(toolscope({ pay }, { contracts: { pay: "readOnly" } })).rejects.toThrow("pay has its own contract")
})
