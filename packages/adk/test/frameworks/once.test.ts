import { assert, it } from "@effect/vitest"
import { BaseTool, FunctionTool, LlmAgent } from "@google/adk"
import { ToolscopePlugin } from "@toolscope/adk"
import { contract, inboxOf, openLog } from "@toolscope/promise"
import * as z from "zod"
import { modelOf, sessionOf } from "./support.ts"

const contracts = { pay: contract.once(["order"]) }
const paying = { name: "pay", args: { order: "7" } }
const deskOf = (execute: () => unknown, more: object = {}, calls = [paying]) => {
  const parameters = z.object({ order: z.string().regex(/^\w+$/) }) as never
  const tools = [new FunctionTool({ name: "pay", description: "Pays", parameters, execute, ...more })]
  return new LlmAgent({ name: "desk", model: modelOf(calls), tools })
}

it("a shared result has the first response and a warning, and another session is refused", async () => {
  await using log = await openLog()
  let charges = 0
  const ask = (...calls: Array<typeof paying>) =>
    sessionOf(
      deskOf(() => ({ receipt: ++charges }), {}, calls),
      [new ToolscopePlugin({ contracts, log })]
    )
  const session = await ask(paying, paying)
  await session.send()
  const responses = (await session.stored()).events
    .flatMap(({ content }) => content?.parts ?? [])
    .flatMap(({ functionResponse }) => (functionResponse ? [functionResponse.response] : []))
  const warning = "This was done before, and was not done again. This is the result of that time."
  assert.deepStrictEqual(responses, [{ receipt: 1 }, { warning, receipt: 1 }])
  const other = await ask(paying)
  await other.send()
  assert.match((await other.responses()).pay.error, /already happened/)
  assert.strictEqual(charges, 1)
})

it("an open or a denied confirmation holds nothing, and a yes pays once, however often it is sent", async () => {
  await using log = await openLog()
  let charges = 0
  const ask = async () => {
    const desk = deskOf(() => ({ receipt: ++charges }), { requireConfirmation: true })
    const session = await sessionOf(desk, [new ToolscopePlugin({ contracts, log })])
    await session.send()
    const { id, name } = (await session.questions())[0]!
    return async (confirmed: boolean) => {
      await session.send([{ functionResponse: { id, name, response: { confirmed } } }])
      return (await session.responses()).pay
    }
  }
  const [denied, approved, late] = [await ask(), await ask(), await ask()]
  await denied(false)
  for (const response of await Promise.all([approved(true), approved(true)])) assert.strictEqual(response.receipt, 1)
  assert.match((await late(true)).error, /already happened/)
  assert.deepStrictEqual([charges, (await inboxOf(log).list()).items], [1, []])
})

it("a missing log, or a name that the declaration of any tool lacks, is refused before the model is asked", async () => {
  await using log = await openLog()
  let calls = 0
  class Remote extends BaseTool {
    override _getDeclaration = () => ({ name: "pay", parametersJsonSchema: { properties: { id: { type: "string" } } } })
    runAsync = async () => ++calls
  }
  const remote = new LlmAgent({
    name: "desk",
    model: modelOf([paying]),
    tools: [new Remote({ name: "pay", description: "Pays" })]
  })
  // ADK turns the error of a plugin into an event
  const errorOf = async (agent: LlmAgent, options: object) => {
    const session = await sessionOf(agent, [new ToolscopePlugin({ contracts, ...options })])
    await session.send()
    return (await session.stored()).events.at(-1)!.errorMessage
  }
  assert.include(await errorOf(remote, { log }), 'identity names "order"')
  const desk = deskOf(() => ++calls)
  assert.include(await errorOf(desk, {}), "needs a log: pass the option log")
  assert.strictEqual(calls, 0)
})
