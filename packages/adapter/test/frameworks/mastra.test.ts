import { afterAll, assert, describe, it } from "@effect/vitest"
import { Agent } from "@mastra/core/agent"
import { createTool } from "@mastra/core/tools"
import { type Options, Turns } from "@toolscope/adapter"
import { toolscope } from "@toolscope/ai-sdk"
import { contract, openLog } from "@toolscope/promise"
import { tool } from "ai"
import { MockLanguageModelV3 } from "ai/test"
import { vi } from "vitest"
import * as z from "zod"
import { warningsWith } from "../warnings.ts"

vi.stubEnv("MASTRA_TELEMETRY_DISABLED", "1")
afterAll(() => vi.unstubAllEnvs())

const warnings = warningsWith("toolscope: ")

/** Sends one message. The model calls the tools of each turn, and we return the outputs that it has read in the end. */
const ask = async (tools: object, ...turns: Array<Array<string>>): Promise<Array<any>> => {
  const model = new MockLanguageModelV3({
    doGenerate: async () => {
      const input = '{"order":"7"}'
      const calls = turns
        .shift()
        ?.map((toolName) => ({ type: "tool-call", toolCallId: crypto.randomUUID(), toolName, input }))
      return {
        content: calls ?? [{ type: "text", text: "done" }],
        finishReason: { unified: calls ? "tool-calls" : "stop" },
        usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } },
        warnings: []
      } as never
    }
  })
  const agent = new Agent({ id: "shop", name: "shop", instructions: "none", model, tools } as never)
  await agent.generate("Pay order 7", { maxSteps: 9 })
  const results = model.doGenerateCalls.at(-1)!.prompt.flatMap((one) => (one.role === "tool" ? one.content : []))
  return results.map((result) => Object(result).output.value)
}

const inputSchema: any = z.object({ order: z.string().regex(/^\w+$/) })
const bank = () => {
  const ledger = { charges: 0 }
  const lose = async (): Promise<string> => {
    ledger.charges++
    throw Object.assign(new Error("Bad gateway"), { status: 502 })
  }
  return { ledger, lose, charge: async () => `receipt ${++ledger.charges}` }
}

describe("through the adapter of the AI SDK", () => {
  it("the model reads what it reads with Mastra alone, and the developer reads of Turns", async () => {
    const tools = {
      text: tool({ inputSchema, execute: () => "paid" }),
      json: tool({ inputSchema, execute: () => ({ output: 1, toolCallId: "2" }) }),
      own: tool({
        inputSchema,
        execute: () => "secret",
        toModelOutput: (output: any) => ({ type: "text", value: `${output.length} letters` })
      })
    }
    const expected = ["paid", { output: 1, toolCallId: "2" }, "6 letters"]
    assert.deepStrictEqual(await ask(tools, Object.keys(tools)), expected)
    assert.deepStrictEqual(await ask((await toolscope(tools)).tools, Object.keys(tools)), expected)
    assert.lengthOf(warnings, 1)
    assert.include(warnings[0], "pass each call to Turns")
  })

  it("a duplicate is blocked", async () => {
    const { ledger, lose } = bank()
    const { tools } = await toolscope(
      { pay: tool({ inputSchema, execute: lose }) },
      { contracts: { pay: "irreversible" } }
    )
    await ask(tools, ["pay"], ["pay"], ["pay"])
    assert.strictEqual(ledger.charges, 1)
  })

  it('holdRepeats: "message" allows no repeat, because one message would pay twice', async () => {
    const { ledger, lose } = bank()
    const options = { contracts: { pay: "irreversible" }, holdRepeats: "message" } as const
    const { tools } = await toolscope({ pay: tool({ inputSchema, execute: lose }) }, options)
    await ask(tools, ["pay"], ["pay"], ["pay"])
    assert.strictEqual(ledger.charges, 1)
    assert.match(warnings[0]!, /holdRepeats.*Turns/)
  })

  it("a tool of createTool is refused", async () => {
    const pay = createTool({ id: "pay", description: "Pays", inputSchema, execute: bank().charge })
    const [read] = await ask((await toolscope({ pay } as never)).tools, ["pay"])
    assert.match(read, /needs a tool of the AI SDK.*Turns/)
  })
})

describe("with Turns", () => {
  const toolsOf = (run: () => Promise<string>, options: Options) => {
    const turns = new Turns("shop", options)
    const execute = async (input: unknown, { abortSignal, agent, runId }: any) => {
      const where = { conversation: "chat-7", turn: runId, prompt: () => runId, signal: abortSignal }
      const { message, stands, value } = await turns.join({ ...where, id: agent.toolCallId, tool: "pay", input, run })
      if (!stands) throw new Error(message)
      return value
    }
    return { pay: createTool({ id: "pay", description: "Pays", inputSchema, execute }) }
  }

  it("the calls of a step form one turn, and `once` pays once", async () => {
    await using log = await openLog()
    const sizes: Array<number> = []
    const tools = toolsOf(bank().charge, {
      contracts: { pay: contract.once(["order"]) },
      log,
      onReport: ({ calls }) => sizes.push(calls.length)
    })
    const read = [...(await ask(tools, ["pay", "pay"])), ...(await ask(tools, ["pay"]))]
    assert.deepStrictEqual([read, sizes], [Array(3).fill("receipt 1"), [2, 1]])
  })

  it("only the user's next message allows a repeat", async () => {
    const { ledger, lose } = bank()
    const tools = toolsOf(lose, { contracts: { pay: "irreversible" }, holdRepeats: "message" })
    await ask(tools, ["pay"], ["pay"], ["pay"])
    assert.strictEqual(ledger.charges, 1)
    await ask(tools, ["pay"], ["pay"])
    assert.strictEqual(ledger.charges, 2)
  })
})
