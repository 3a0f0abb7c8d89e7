/**
 * Ids that repeat: applications name a session after its chat, and some providers number calls anew in each request.
 */
import { assert, describe, it } from "@effect/vitest"
import { contextOf, toolscope, type Claim } from "@toolscope/ai-sdk"
import { all, atomic } from "@toolscope/promise"
import { tool, type ModelMessage } from "ai"
import * as z from "zod"
import { both, generate, modelOf, said, toldIn } from "./support.ts"

/** The tool itself requires an approval. */
const asking = { needsApproval: true }

/** A bank that makes one payment for each idempotency key. */
const bank = () => {
  const payments = new Map<string, string>()
  const pay = tool({
    inputSchema: z.object({ whom: z.string() }),
    execute: async ({ whom }, options) => {
      const { idempotencyKey } = contextOf(options)!
      if (!payments.has(idempotencyKey)) payments.set(idempotencyKey, whom)
      return "paid"
    }
  })
  return { payments, pay }
}
const keyed = { effect: "additive", repeat: "keyed" } as const

for (const [name, run] of both) {
  describe(name, () => {
    it("gives calls of two sessions with the same id different idempotency keys", async () => {
      const { pay, payments } = bank()
      for (const whom of ["landlord", "gardener"]) {
        await using ts = await toolscope({ pay }, { id: "chat-1", contracts: { pay: keyed } })
        await run({ model: modelOf([said("call_0", "pay", { whom })]).model, tools: ts.tools })
      }
      assert.deepStrictEqual([...payments.values()], ["landlord", "gardener"])
    })

    it("lets a call keep its key in a retry of the call around it, and a different call get its own", async () => {
      const { pay, payments } = bank()
      // the second attempt pays the landlord again, and then another person
      const models = [
        modelOf([said("call_0", "pay", { whom: "landlord" })], [said("call_0", "pay", { whom: "gardener" })]),
        modelOf([said("call_0", "pay", { whom: "landlord" })], [said("call_0", "pay", { whom: "baker" })])
      ]
      const tools = {
        pay,
        assistant: tool({
          inputSchema: z.object({}),
          execute: async () => {
            await run({ model: models.shift()!.model, tools: ts.tools })
            if (models.length > 0) throw new Error("the line was cut")
            return "done"
          }
        })
      }
      await using ts = await toolscope(tools, {
        contracts: { pay: keyed, assistant: keyed },
        settings: { assistant: { retry: 1 } }
      })
      await run({ model: modelOf([said("a", "assistant")]).model, tools: ts.tools })
      assert.deepStrictEqual([...payments.values()], ["landlord", "gardener", "baker"])
    })

    it("does not let the approval of an earlier call start a later one with the same id", async () => {
      const deleted: Array<string> = []
      const remove = tool({
        inputSchema: z.object({ what: z.string() }),
        ...asking,
        execute: async ({ what }) => `removed ${deleted.push(what)}`
      })
      const asks = async (what: string, before: ReadonlyArray<ModelMessage>) => {
        await using ts = await toolscope({ remove }, { id: "chat-1" })
        const messages = [...before, { role: "user" as const, content: `Remove ${what}` }]
        const asked = await run({
          model: modelOf([said("call_0", "remove", { what })]).model,
          tools: ts.tools,
          messages
        })
        const [approval] = asked.messages.flatMap(({ content }) =>
          typeof content === "string" ? [] : content.filter((part) => part.type === "tool-approval-request")
        )
        return { messages: [...messages, ...asked.messages], approval: approval!.approvalId }
      }
      const approve = async (approvalId: string, before: ReadonlyArray<ModelMessage>, claim?: Claim) => {
        await using ts = await toolscope({ remove }, { id: "chat-1", ...(claim && { claim }) })
        const { model, shown } = modelOf("done")
        const response = { type: "tool-approval-response" as const, approvalId, approved: true }
        const messages: Array<ModelMessage> = [...before, { role: "tool", content: [response] }]
        const { messages: answers } = await run({ model, tools: ts.tools, messages })
        return { messages: [...messages, ...answers], told: toldIn(shown[0]!).at(-1)?.[1] }
      }
      const draft = await asks("an old draft", [])
      const { messages } = await approve(draft.approval, draft.messages)
      const photos = await asks("all photos", messages)
      // twice in this process, and once as in another process, where nobody has used the approval
      for (const claim of [undefined, undefined, () => true]) {
        const { told } = await approve(draft.approval, photos.messages, claim)
        assert.include(told, "the approval is for an earlier call with the same id")
      }
      assert.deepStrictEqual(deleted, ["an old draft"])
      assert.include((await approve(photos.approval, photos.messages)).told, "removed 2")
      assert.deepStrictEqual(deleted, ["an old draft", "all photos"])
    })
  })
}

it("passes the parameters to an undo, even if one of them is a bigint", async () => {
  const undone: Array<unknown> = []
  const inputSchema = z.object({ to: z.string(), cents: z.number().transform(BigInt) })
  const tools = {
    pay: tool({ inputSchema, execute: async () => "paid" }),
    fail: tool({ inputSchema: z.object({}), execute: (): Promise<string> => Promise.reject(new Error("sold out")) })
  }
  await using ts = await toolscope(tools, {
    contracts: { pay: { effect: "additive", compensate: ({ params }) => void undone.push(params) }, fail: "readOnly" },
    plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
  })
  await generate({ model: modelOf([said("1", "pay", { to: "Ada", cents: 5 }), said("fail")]).model, tools: ts.tools })
  assert.deepStrictEqual(undone, [{ to: "Ada", cents: "5" }])
})
