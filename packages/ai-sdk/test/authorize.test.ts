/**
 * `toolApproval` and `authorize` in the adapter, beside the AI SDK alone.
 */
import { toolscope } from "@toolscope/ai-sdk"
import { type ModelMessage, tool } from "ai"
import { assert, describe, expect, it } from "vitest"
import * as z from "zod"
import { both, modelOf, said, toldIn } from "./support.ts"

const bank = (more: object = {}) => {
  const paid: Array<number> = []
  const inputSchema = z.object({ euros: z.number() })
  return { paid, tools: { pay: tool({ inputSchema, execute: ({ euros }) => paid.push(euros), ...more }) } }
}
const pay = (id = "a") => [said(id, "pay", { euros: 5 })]
const requestsIn = (parts: ReadonlyArray<any>) =>
  parts.filter(({ isAutomatic, type }) => type === "tool-approval-request" && isAutomatic !== true)

describe.each(both)("%s", (_, generate) => {
  const statuses = ["approved", "denied", "user-approval", "not-applicable", undefined, { type: "denied" }]
  const forms = statuses.flatMap((status) => [{ pay: status }, { pay: async () => status }, () => status])

  it.each(
    forms.flatMap((form) => [
      [form, true],
      [form, false]
    ])
  )("resolves %o and needsApproval: %s as the SDK does", async (toolApproval: any, needsApproval) => {
    const [theirs, ours] = [bank({ needsApproval }), bank({ needsApproval })]
    const control = await generate({ ...modelOf(pay()), tools: theirs.tools, toolApproval })
    await using ts = await toolscope(ours.tools, { toolApproval })
    const { parts } = await generate({ ...modelOf(pay()), tools: ts.tools })
    assert.deepStrictEqual([ours.paid, requestsIn(parts).length], [theirs.paid, requestsIn(control.parts).length])
  })

  it.each([true, false])(
    "asks about a denied call again only after a message, with ts.toolApproval: %s",
    async (isPassed) => {
      const { paid, tools } = bank()
      await using ts = await toolscope(tools, { authorize: () => "ask" })
      const { model, shown } = modelOf(pay("a"), pay("b"), "I see.", pay("c"))
      const messages: Array<ModelMessage> = []
      const next = async (message: ModelMessage) => {
        messages.push(message)
        const made = await generate({
          model,
          tools: ts.tools,
          messages: [...messages],
          ...(isPassed && { toolApproval: ts.toolApproval })
        })
        messages.push(...made.messages)
        return requestsIn(made.parts)
      }
      const [{ approvalId }] = await next({ role: "user", content: "Pay" })
      assert.isEmpty(
        await next({ role: "tool", content: [{ type: "tool-approval-response", approvalId, approved: false }] })
      )
      assert.include(toldIn(shown.at(-1)!).join(), "already refused")
      assert.lengthOf(await next({ role: "user", content: "Pay after all" }), 1)
      assert.isEmpty(paid)
    }
  )

  it("runs nothing that authorize wants to ask about, even if the SDK is told to approve it", async () => {
    const { paid, tools } = bank()
    await using ts = await toolscope(tools, { authorize: () => "ask" })
    await generate({ ...modelOf(pay()), tools: ts.tools, toolApproval: () => "approved" })
    assert.isEmpty(paid)
  })
})

it("refuses a toolApproval that it cannot apply", async () => {
  await expect(toolscope(bank().tools, { toolApproval: { pya: "denied", pay: "ask" } as never })).rejects.toThrow(
    /toolApproval.pya names no tool; toolApproval.pay must be one of/
  )
})
