import { assert, expect, it } from "@effect/vitest"
import { codeTool } from "@toolscope/code/promise"
import { contract, openLog } from "@toolscope/promise"
import { tool } from "ai"
import * as z from "zod"
import { toolscope } from "../../src/index.ts"
import { generate, modelOf, said } from "../support.ts"
import { linesOf, open } from "./chats.ts"

const inputSchema = z.object({ order: z.string().regex(/^\w+$/) })
const contracts = { pay: contract.once(["order"]) }
const paying = [{ call: "pay", input: { order: "7" } }]

it.each<[string, object, string]>([
  ["the value", {}, '{"receipt":1,"pin":"hidden"}'],
  ["only what toModelOutput has left", { toModelOutput: () => ({ type: "text", value: "paid" }) }, '"paid"']
])("a chat's page shows %s for a shared result, also after a reload", async (_, more, output) => {
  let charges = 0
  const pay = tool({ inputSchema, execute: () => ({ receipt: ++charges, pin: "hidden" }), ...more })
  const { history, read, useChat } = await open([paying, paying], { tools: { pay }, contracts })
  const chat = useChat()
  await chat.sendMessage({ text: "Pay" })
  const line = `tool-pay output-available ${output}`
  for (const messages of [chat.messages, await history()])
    assert.deepStrictEqual(linesOf(messages), ["user: Pay", line, line, "assistant: Done."])
  assert.include(read(), "was not done again")
  assert.strictEqual(read().includes("hidden"), output.includes("hidden"))
})

it("createChats refuses a name that is no parameter, and gives a request the id of its call", async () => {
  const ids: Array<string> = []
  const pay = tool({ inputSchema, execute: (_, { toolCallId }) => ids.push(toolCallId) })
  await expect(open([], { tools: { pay }, contracts: { pay: contract.once(["id"]) } })).rejects.toThrow('names "id"')
  const chat = (await open([paying], { tools: { pay }, contracts: { pay: "request" } })).useChat()
  await chat.sendMessage({ text: "Pay" })
  assert.deepStrictEqual(
    ids,
    chat.messages[1]!.parts.flatMap((part: any) => part.toolCallId ?? [])
  )
})

it("in code mode, a program gets a shared result, and its model reads that it is one", async () => {
  await using log = await openLog()
  let charges = 0
  const tools = { pay: tool({ inputSchema, execute: () => ({ receipt: ++charges }) }) }
  await expect(toolscope(tools, { code: codeTool, contracts })).rejects.toThrow("needs a log")
  const ts = await toolscope(tools, { code: codeTool, contracts, conversation: "code", log })
  const run = (id: string) => [said(id, "run_code", { code: 'return (await tools.pay({ order: "7" })).receipt + 10' })]
  const { model, shown } = modelOf(run("a"), run("b"))
  await generate({ model, tools: ts.tools, prompt: "Pay" })
  assert.match(JSON.stringify(shown[2]!.at(-1)), /^(?=.*"value":11)(?=.*was not done again)/)
  assert.strictEqual(charges, 1)
})
