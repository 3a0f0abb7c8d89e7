import { assert, it } from "@effect/vitest"
import { Agent, Runner, RunState, setTracingDisabled, tool as stock } from "@openai/agents"
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing"
import { toolscope, type Turn } from "@toolscope/openai-agents"
import { contract, openLog } from "@toolscope/promise"
import * as z from "zod"

setTracingDisabled(true)
const runner = new Runner({ tracingDisabled: true })
const contracts = { pay: contract.once(["order"]) }
const definition = { name: "pay", description: "Pays", parameters: z.object({ order: z.string().regex(/^\w+$/) }) }
const paying = (callId = "call_0") => [functionCall("pay", { order: "7" }, { callId })]
const done = [assistantMessage("Done.")]
const agentOf = (pay: any, ...turns: Array<any>) =>
  new Agent({ name: "desk", tools: [pay], model: new ScriptedModel(turns) })
const said = ({ history }: any): Array<string> =>
  history.filter(({ type }: any) => type === "function_call_result").map(({ output }: any) => output.text)
const payTwice = async (pay: any) => said(await runner.run(agentOf(pay, paying("a"), paying("b"), done), "Pay"))

it("the model of a made or adopted tool reads a shared result, and that it is one", async () => {
  for (const how of ["tool", "adopt"]) {
    await using log = await openLog()
    const { adopt, tool } = toolscope({ contracts, conversation: () => "7", log })
    let charges = 0
    const pay = { ...definition, execute: () => `receipt ${++charges}` }
    const [first, second] = await payTwice(how === "tool" ? tool(pay) : adopt(stock(pay)))
    assert.strictEqual(first, "receipt 1")
    assert.match(second!, /^This was done before.*\nreceipt 1$/)
  }
})

it("a shared result passes its outputSchema once, like the first", async () => {
  await using log = await openLog()
  const turns: Array<Turn> = []
  const { tool } = toolscope({ contracts, conversation: () => "7", log, onReport: (turn) => turns.push(turn) })
  const outputSchema = z.object({ receipt: z.string().overwrite((text) => `no. ${text}`) })
  const [first, second] = await payTwice(tool({ ...definition, outputSchema, execute: () => ({ receipt: "1" }) }))
  assert.strictEqual(second, first)
  assert.deepStrictEqual(
    turns.map(({ calls }) => calls[0]!.report!.shared),
    [undefined, true]
  )
})

it("two deliveries of one approval pay once, even at the same time and with an id like call_0", async () => {
  await using log = await openLog()
  let charges = 0
  const { tool } = toolscope({ contracts, conversation: () => "7", log })
  const pay = tool({ ...definition, needsApproval: true, execute: () => `receipt ${++charges}` })
  const text = String((await runner.run(agentOf(pay, paying()), "Pay")).state)
  const deliver = async () => {
    const agent = agentOf(pay, done)
    const state = await RunState.fromString(agent, text)
    for (const question of state.getInterruptions()) state.approve(question)
    return said(await runner.run(agent, state))[0]
  }
  for (const read of await Promise.all([deliver(), deliver()])) assert.include(read, "receipt 1")
  assert.strictEqual(charges, 1)
})

it("a tool is refused as it is made if it lacks a log or its identity names no parameter", async () => {
  await using log = await openLog()
  const pay = { ...definition, execute: () => "paid" }
  const unstored = toolscope({ contracts })
  unstored.tool({ ...pay, name: "look" })
  assert.throws(() => unstored.tool(pay), TypeError, "needs a log: pass the options conversation and log")
  const misspelt = toolscope({ contracts: { pay: contract.once(["id"]) }, log })
  assert.throws(() => misspelt.adopt(stock(pay)), TypeError, 'identity names "id"')
})
