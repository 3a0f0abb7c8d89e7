/**
 * With the option `code`, a setting of the AI SDK is honoured or refused.
 */
import { toolscope } from "@toolscope/ai-sdk"
import { codeTool } from "@toolscope/code/promise"
import { generateText, tool, type ToolSet } from "ai"
import { assert, expect, it } from "vitest"
import * as z from "zod"
import { modelOf, said } from "../support.ts"

const inputSchema = z.object({})
const execute = async () => ({ name: "Ada", salary: 9 })

const play = async (tools: ToolSet, code: string, context?: object) => {
  await using ts = await toolscope(tools, { code: codeTool })
  const { model } = modelOf([said("1", "run_code", { code })])
  const toolsContext = { run_code: context } as never
  const { toolResults } = await generateText({ model, tools: ts.tools, prompt: "Go", toolsContext })
  return { offered: JSON.stringify(model.doGenerateCalls[0]!.tools), value: Object(toolResults[0]?.output).value }
}

it("the model reads a description that depends on the context, and the examples", async () => {
  const refund = tool({
    description: ({ context }) => `The amount is in ${context.unit}`,
    contextSchema: z.object({ unit: z.string() }),
    inputSchema: z.object({ amount: z.number() }),
    inputExamples: [{ input: { amount: 250 } }],
    execute
  })
  const { offered } = await play({ refund }, "return 1", { unit: "cents" })
  assert.include(offered, "tools.refund: The amount is in cents")
  assert.include(offered, 'tools.refund({\\"amount\\":250})')
})

it("a program gets what the model would read: all fields, unless toModelOutput hides some", async () => {
  const outputSchema = z.object({ name: z.string() })
  const toModelOutput = async ({ output }: any) => ({ type: "text" as const, value: String(output.name) })
  const tools = {
    whole: tool({ inputSchema, outputSchema, execute }),
    hiding: tool({ inputSchema, outputSchema, execute, toModelOutput }),
    ofMcp: { ...tool({ inputSchema, execute, toModelOutput }), _meta: undefined }
  }
  const { offered, value } = await play(
    tools,
    "return [await tools.whole(), await tools.hiding(), await tools.ofMcp()]"
  )
  assert.deepStrictEqual(value, [await execute(), "Ada", await execute()])
  assert.include(offered, "hiding(): Promise<unknown>")
})

it("a tool gets its parsed context and its callbacks, and no program starts with a wrong context", async () => {
  const seen: Array<unknown> = []
  const who = tool({
    inputSchema,
    contextSchema: z.object({ user: z.string().toLowerCase() }),
    onInputAvailable: ({ input }) => void seen.push(input),
    execute: async (_, { context }) => context.user
  })
  assert.strictEqual((await play({ who }, "return tools.who({})", { user: "ADA" })).value, "ada")
  await expect(play({ who }, "return tools.who({})")).rejects.toThrow("who gets toolsContext.run_code")
  assert.deepStrictEqual(seen, [{}])
})

it.each([
  [{ deferLoading: true }, "a has deferLoading"],
  [{ providerOptions: { any: { cache: true } } }, "a has providerOptions"],
  [{ experimental_toolCaller: { type: "provider" } }, "a calls other tools"],
  [{ toModelOutput: () => ({}) }, "its compensate would not get the whole value"]
])("a tool with %o is refused", async (more, why) => {
  const tools = { a: { inputSchema, execute, ...more } } as ToolSet
  const contracts = { a: { effect: "additive", compensate: () => {} } } as const
  await expect(toolscope(tools, { code: codeTool, contracts })).rejects.toThrow(why)
})

it("the compiler refuses settings of a generation for the tools behind run_code", async () => {
  await using ts = await toolscope({ refund: tool({ inputSchema, execute }) }, { code: codeTool })
  const common = { model: modelOf().model, tools: ts.tools, prompt: "Go" }
  const generations = [
    // @ts-expect-error the AI SDK would never ask about `refund`
    () => generateText({ ...common, toolApproval: { refund: "denied" } }),
    // @ts-expect-error the AI SDK cannot offer it alone
    () => generateText({ ...common, activeTools: ["refund"] }),
    // @ts-expect-error the AI SDK cannot time it
    () => generateText({ ...common, timeout: { tools: { refundMs: 5 } } })
  ]
  assert.lengthOf(generations, 3)
})
