/**
 * The option `code`: what the model is offered, and what it reads of a program.
 */
import { toolscope } from "@toolscope/ai-sdk"
import { codeTool, type CodeResult } from "@toolscope/code/promise"
import { generateText, stepCountIs, tool, type ToolSet, zodSchema } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import { assert, describe, expect, expectTypeOf, it } from "vitest"
import * as z from "zod"
import { programs } from "../../../code/test/office.ts"
import { modelOf, said } from "../support.ts"

const to = z.object({ to: z.string() })
const office = (onHang = () => {}) => ({
  find: tool({ inputSchema: z.object({}), outputSchema: z.string(), execute: async () => "ada" }),
  mail: tool({ description: "Sends an e-mail", inputSchema: to, execute: async () => "sent" }),
  pay: tool({ inputSchema: to, execute: (): Promise<void> => Promise.reject(new Error("no answer")) }),
  hang: tool({
    inputSchema: z.object({}),
    execute: (_, { abortSignal }) => (onHang(), sleep(600_000, "", { signal: abortSignal! }))
  })
})
const contracts = { find: "readOnly", hang: "readOnly" } as const

/** The result of a program, as the model reads it. */
const read = async (tools: ToolSet, code: string) => {
  const { model, shown } = modelOf([said("1", "run_code", { code })])
  await generateText({ model, tools, prompt: "Go", stopWhen: stepCountIs(2) })
  const { value } = shown[1]!.at(-1).content[0].output
  return (typeof value === "string" ? value : JSON.stringify(value)).replaceAll(/[\w.~/@-]+#0/g, "KEY")
}

it("offers run_code with the types of the tools, and leaves the tools of the client alone", async () => {
  await using ts = await toolscope({ ...office(), ask: tool({ inputSchema: to }) }, { contracts, code: codeTool })
  assert.sameMembers(Object.keys(ts.tools), ["run_code", "ask", "toolscope_read_more"])
  expect(ts.tools.run_code.description).toContain("find(): Promise<string>")
  expect(ts.tools.run_code.description).toContain("Sends an e-mail. Cannot be undone. */")
  const { model } = modelOf([said("1", "run_code", { code: "return tools.find()" })])
  const [result] = (await generateText({ model, tools: ts.tools, prompt: "Go" })).staticToolResults
  assert(result?.toolName === "run_code")
  expectTypeOf(result.output).toEqualTypeOf<CodeResult>()
  assert.deepStrictEqual(result.output, { value: "ada" })
})

describe("the model reads each call that failed or changed something once", () => {
  it("if the program returns or throws", async () => {
    await using ts = await toolscope(office(), { contracts, code: codeTool })
    expect(await read(ts.tools, programs.succeeds)).toMatchInlineSnapshot(
      `"{"value":1,"logs":["found ada"],"calls":[{"line":3,"tool":"mail","params":"{\\"to\\":\\"ada\\"}","outcome":"Succeeded","changes":"remain"},{"line":4,"tool":"pay","params":"{\\"to\\":\\"ada\\"}","outcome":"Failed","message":"rejected: Error: no answer. It may have happened. Check what happened, and tell the person","changes":"inDoubt","idempotencyKeys":["KEY"]}]}"`
    )
    expect(await read(ts.tools, programs.fails)).toMatchInlineSnapshot(`
      "Failed: CodeError: line 5: Failed: pay: rejected: Error: no answer. It may have happened. Check what happened, and tell the person. It had already changed something, and that remains. Another of its changes is in doubt. Check what happened, and tell the person.
      Its calls:
      - line 3, mail({"to":"ada"}): succeeded; its change remains; it returned "sent"
      - line 4, mail(): refused ("/to: Invalid input: expected string, received undefined")
      - line 5, pay({"to":"ada"}): failed ("rejected: Error: no answer. It may have happened. Check what happened, and tell the person")
      Its logs: ["found ada"]"
    `)
  })

  it("if it is stopped", async () => {
    const stop = new AbortController()
    const tools = office(() => stop.abort())
    await using ts = await toolscope(tools, { contracts, code: codeTool, signal: stop.signal })
    expect(await read(ts.tools, programs.hangs)).toMatchInlineSnapshot(`
      "No result: This operation was aborted. It had already changed something, and that remains.
      Its calls:
      - only read: find (line1)
      - mail (line3): succeeded; its change remains
      - hang (line4): stopped"
    `)
  })

  it("within the limits on results", async () => {
    await using ts = await toolscope(office(), {
      code: codeTool,
      limits: { tools: { mail: 4 } },
      resultLimits: { call: 2_000 }
    })
    const code = `await Promise.all([...Array(200).keys()].map((i) => tools.mail({ to: "p" + i })))`
    for (const end of ["", "; throw 1"]) {
      const text = await read(ts.tools, code + end)
      assert.isAtMost(text.length, 2_000)
      assert.include(text, "toolscope_read_more")
    }
  })
})

it("applies the defaults of a schema, and runs no tool with invalid input, even if the schema is asynchronous", async () => {
  const got: Array<unknown> = []
  const schema = z.object({ n: z.number().default(1) })
  const execute = async (input: unknown) => void got.push(input)
  const tools = {
    now: tool({ inputSchema: schema, execute }),
    later: tool({ inputSchema: zodSchema(schema), execute })
  }
  await using ts = await toolscope(tools, { code: codeTool })
  const code = `await Promise.allSettled([{}, { n: "2" }].flatMap((p) => [tools.now(p), tools.later(p)]))`
  assert.match(await read(ts.tools, code), /Refused.*expected number.*invalid input.*expected number/)
  assert.deepStrictEqual(got, [{ n: 1 }, { n: 1 }])
})

describe("a tool that needs an approval", () => {
  const paying = (paid: Array<number>) => ({
    pay: tool({
      inputSchema: z.object({ euros: z.number() }),
      // eslint-disable-next-line @typescript-eslint/no-deprecated -- existing tools still use it
      needsApproval: ({ euros }) => euros > 10,
      execute: async ({ euros }) => paid.push(euros)
    })
  })

  it("asks through onQuestion", async () => {
    const [paid, asked] = [[] as Array<number>, [] as Array<unknown>]
    await using ts = await toolscope(paying(paid), {
      code: codeTool,
      onQuestion: ({ id, params }, { answer }) => answer(id, asked.push(params) === 1)
    })
    assert.include(await read(ts.tools, "for (const euros of [5, 20, 30]) await tools.pay({ euros })"), "Denied: pay")
    assert.deepStrictEqual(
      [paid, asked],
      [
        [5, 20],
        [{ euros: 20 }, { euros: 30 }]
      ]
    )
  })

  it("is refused if nobody could answer", async () => {
    await expect(toolscope(paying([]), { code: codeTool })).rejects.toThrow("pay needs approvals")
  })

  it("by its contract makes toolApproval ask for the whole program", async () => {
    await using ts = await toolscope(office(), { code: codeTool })
    const { model } = modelOf([said("1", "run_code", { code: "return 1" })])
    const { content } = await generateText({ model, tools: ts.tools, toolApproval: ts.toolApproval, prompt: "Go" })
    assert.strictEqual(content.at(-1)!.type, "tool-approval-request")
  })
})

it.each([
  [{ code: true }, "code must be a function"],
  [{ code: codeTool, plan: () => {} }, "remove plan"]
])("refuses wrong options (%#)", async (options, why) => {
  await expect(toolscope(office(), options as never)).rejects.toThrow(why)
})
