/**
 * Calls on one resource keep the model's order, also if an approval moves one of them to the next request.
 */
import { assert, describe, it } from "@effect/vitest"
import { toolscope } from "@toolscope/ai-sdk"
import { tool, type ModelMessage } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { both, modelOf, said } from "./support.ts"

const shop = (rule: object = {}) => {
  const prices: Record<string, number> = { tea: 1, jam: 1 }
  const item = z.string()
  const tools = {
    set: tool({
      inputSchema: z.object({ item, euros: z.number() }),
      ...rule,
      execute: async ({ euros, item }) => (prices[item] = await sleep(euros > 100 ? 20 : 0, euros))
    }),
    get: tool({ inputSchema: z.object({ item }), execute: async ({ item }) => prices[item] })
  }
  const resource = ({ item }: { readonly item: string }) => item
  const compensate = async () => {}
  const contracts = { set: { effect: "mutating", resource, compensate }, get: { effect: "none", resource } } as const
  return { contracts, prices, tools }
}
const isDear = ({ euros }: { readonly euros: number }) => euros > 100
const calls = [
  said("1", "set", { item: "tea", euros: 400 }),
  said("2", "get", { item: "tea" }),
  said("3", "set", { item: "tea", euros: 40 }),
  said("4", "set", { item: "jam", euros: 5 })
]

/** Replies in the given order. */
const replied = (messages: ReadonlyArray<ModelMessage>, ...replies: ReadonlyArray<[string, boolean]>) => {
  const parts = messages.flatMap(({ content }) => (Array.isArray(content) ? (content as Array<any>) : []))
  const content = replies.map(([call, approved]) => {
    const { approvalId } = parts.find((part) => part.type === "tool-approval-request" && part.toolCallId === call)
    return { type: "tool-approval-response", approvalId, approved }
  })
  return [{ role: "user", content: "go" }, ...messages, { role: "tool", content }] as Array<ModelMessage>
}

describe.each(both)("%s", (_, run) => {
  it("reads what an earlier call of the turn wrote", async () => {
    const { contracts, tools } = shop()
    await using ts = await toolscope(tools, { contracts })
    const { results } = await run({ model: modelOf(calls).model, tools: ts.tools })
    assert.deepStrictEqual(results, { 1: [400], 2: [400], 3: [40], 4: [5] })
  })

  it.each(["needsApproval", "toolApproval"])("moves the calls behind an approval with it, by %s", async (how) => {
    const { contracts, prices, tools } = shop({ needsApproval: isDear })
    await using ts = await toolscope(tools, { contracts })
    const options = { tools: ts.tools, ...(how === "toolApproval" && { toolApproval: ts.toolApproval }) }
    const asked = await run({ model: modelOf(calls).model, ...options })
    assert.deepStrictEqual(asked.results, { 4: [5] })
    const messages = replied(asked.messages, ["3", true], ["2", true], ["1", true])
    await run({ model: modelOf().model, ...options, messages })
    assert.deepStrictEqual(prices, { tea: 40, jam: 5 })
  })

  it("runs a later call if the earlier one is denied, but not while it is unanswered", async () => {
    const { contracts, prices, tools } = shop({ needsApproval: isDear })
    await using ts = await toolscope(tools, { contracts })
    const asked = await run({ model: modelOf([calls[0]!, calls[2]!]).model, tools: ts.tools })
    await run({ model: modelOf().model, tools: ts.tools, messages: replied(asked.messages, ["3", true]) })
    assert.strictEqual(prices["tea"], 1)
    await run({ model: modelOf().model, tools: ts.tools, messages: replied(asked.messages, ["1", false], ["3", true]) })
    assert.strictEqual(prices["tea"], 40)
  })

  it("refuses a call that the application's own rule would let overtake", async () => {
    const { contracts, prices, tools } = shop()
    await using ts = await toolscope(tools, { contracts, gather: 10 })
    const toolApproval = ({ toolCall }: any) => (isDear(toolCall.input) ? "user-approval" : undefined)
    const { results } = await run({ model: modelOf(calls).model, tools: ts.tools, toolApproval })
    assert.deepStrictEqual(prices, { tea: 1, jam: 5 })
    assert.include(String(results["3"]), "Not run: set (1) comes first on the same resource")
  })
})
