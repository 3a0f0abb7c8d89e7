/**
 * A long integer that a model writes reaches its tool exactly, or not at all. A result without JSON fails no turn.
 */
import { exactIntegers, toolscope } from "@toolscope/ai-sdk"
import { tool, validateUIMessages, wrapLanguageModel } from "ai"
import { assert, describe, it } from "vitest"
import * as z from "zod"
import { both, modelOf, said, toldIn } from "./support.ts"

const id = 4100200300400500601n

const world = async () => {
  const got: Array<unknown> = []
  const taking = (schema: z.ZodType) =>
    tool({ inputSchema: z.object({ id: schema }), execute: async ({ id }) => got.push(id) })
  const { tools } = await toolscope({
    number: taking(z.number()),
    text: taking(z.string()),
    coerced: taking(z.coerce.string()),
    rounding: taking(z.coerce.number())
  })
  return { got, tools }
}

const everyTool = ["number", "text", "coerced", "rounding"].map((name) => said(name, name, { id }))

for (const [name, generate] of both)
  describe(name, () => {
    it("refuses a long integer with its place, and runs the call that has it in quotes", async () => {
      const { got, tools } = await world()
      const again = [said("a", "coerced", { id: `${id}` }), said("b", "number", { id: `${10n ** 18n}` })]
      const { model, shown } = modelOf([...everyTool, said("mole", "number", { id: 6.02e23 })], again)
      await generate({ model, tools })
      assert.deepStrictEqual(got, [6.02e23, `${id}`, 1e18])
      const told = new Map(toldIn(shown[1]!))
      for (const call of everyTool) assert.include(told.get(call.id), "the number at /id is too long")
    })

    it("refuses it also after the application has refined the input, or a person has approved it", async () => {
      const { got, tools } = await world()
      const experimental_refineToolInput = { number: (input: object) => ({ ...input, more: 1 }) }
      await generate({ model: modelOf([everyTool[0]!]).model, tools, experimental_refineToolInput })
      const toolApproval = () => "user-approval"
      const asked = await generate({ model: modelOf([everyTool[2]!]).model, tools, toolApproval })
      const { approvalId } = asked.parts.find(({ type }) => type === "tool-approval-request")
      const yes = { role: "tool", content: [{ type: "tool-approval-response", approvalId, approved: true }] } as never
      const [later, { model, shown }] = [await world(), modelOf()]
      await generate({ model, tools: later.tools, toolApproval, messages: [...asked.messages, yes] })
      assert.include(toldIn(shown[0]!)[0]![1], "the number at /id is too long")
      assert.deepStrictEqual([...got, ...later.got], [])
    })

    it("passes it exactly to the tools that accept text, with the middleware", async () => {
      const { got, tools } = await world()
      const { model, shown } = modelOf(everyTool)
      await generate({ model: wrapLanguageModel({ model, middleware: exactIntegers }) as never, tools })
      assert.deepStrictEqual(got, [`${id}`, `${id}`])
      const told = new Map(toldIn(shown[1]!))
      for (const call of ["number", "rounding"]) assert.include(told.get(call), "number at /id, which cannot hold")
    })

    it("shows the model a result with a bigint or a cycle, and gives the program the value", async () => {
      const shared = { n: 1 }
      const row: Record<string, unknown> = { id, twice: [shared, shared] }
      row["self"] = row
      const insert = { inputSchema: z.object({}), execute: async () => row }
      const { tools } = await toolscope({
        plain: tool(insert),
        passed: tool({ ...insert, toModelOutput: ({ output }) => ({ type: "json", value: output as never }) }),
        written: tool({ ...insert, toModelOutput: ({ output }) => ({ type: "text", value: JSON.stringify(output) }) })
      })
      const { model, shown } = modelOf([said("plain"), said("passed"), said("written")])
      const { error, results } = await generate({ model, tools })
      assert.isUndefined(error)
      assert.strictEqual(results["plain"]![0], row)
      const told = new Map(toldIn(shown[1]!))
      for (const call of ["plain", "passed"])
        assert.strictEqual(told.get(call), `json: {"id":"${id}","twice":[{"n":1},{"n":1}],"self":"[circular]"}`)
      assert.include(told.get("written"), "The call succeeded, so do not repeat it")
    })
  })

describe("the schema of a tool", () => {
  it("still accepts a stored message with a rounded number, and keeps its own methods", async () => {
    const { tools } = await world()
    const part = {
      type: "tool-number",
      toolCallId: "c",
      state: "output-available",
      input: { id: Number(id) },
      output: 1
    }
    const messages = [{ id: "m", role: "assistant", parts: [part] }]
    assert.lengthOf(await validateUIMessages({ messages, tools }), 1)
    assert.deepStrictEqual((tools.number.inputSchema as z.ZodType).parse({ id: 1 }), { id: 1 })
  })
})
