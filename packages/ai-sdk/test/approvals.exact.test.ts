/**
 * An approval of the AI SDK covers exactly what runs: edits, expiry and `approveFirst`.
 */
import { assert, describe, it } from "@effect/vitest"
import { type ApprovalResponse, type Options, toolscope } from "@toolscope/ai-sdk"
import { tool, type ModelMessage } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { both, type Generate, modelOf, said, toldIn } from "./support.ts"

/** The tool itself requires an approval. */
const asking = { needsApproval: true }
const calls = [said("m", "mail"), said("r", "refund", { euros: 800 }), said("l", "look")]

/** Makes a request whose refund asks for an approval. Each `respond` is a further request with a `toolscope` of its own. */
const asked = async (generate: Generate, options: Options<any> = {}, turn = calls) => {
  const ran: Array<string> = []
  const empty = (name: string) => tool({ inputSchema: z.object({}), execute: async () => (ran.push(name), "done") })
  const tools = {
    mail: empty("mail"),
    look: empty("look"),
    refund: tool({
      inputSchema: z.object({
        euros: z.number().transform((euros) => euros * 100),
        note: z.string().optional(),
        pin: z.string().meta({ writeOnly: true }).optional()
      }),
      execute: async ({ euros, pin = "" }) => (ran.push(`refund ${euros}${pin}`), "refunded")
    })
  }
  const contracts = { look: "readOnly", mail: { effect: "additive", compensate: () => {} } } as const
  const request = async (model: ReturnType<typeof modelOf>["model"], messages?: Array<ModelMessage>) => {
    await using ts = await toolscope(tools, { contracts, ...options })
    return await generate({ model, tools: ts.tools, toolApproval: ts.toolApproval, ...(messages && { messages }) })
  }
  const first = await request(modelOf(turn).model)
  const parts = first.messages.flatMap(({ content }) => (typeof content === "string" ? [] : [...content]))
  const approval = parts.find((part) => part.type === "tool-approval-request")!
  const respond = async (more: object) => {
    const { model, shown } = modelOf()
    const response: ApprovalResponse = {
      type: "tool-approval-response",
      approvalId: approval.approvalId,
      approved: true,
      ...more
    }
    await request(model, [{ role: "user", content: "go" }, ...first.messages, { role: "tool", content: [response] }])
    return new Map(shown.length === 0 ? [] : toldIn(shown[0]!))
  }
  return { approval, ran, respond }
}

for (const [name, generate] of both)
  describe(name, () => {
    it("an edit is transformed once, and the model is told; a refused one leaves the approval unused", async () => {
      const { ran, respond } = await asked(generate, { allowEdits: ({ input }: any) => input.euros < 100_000 })
      assert.include((await respond({ params: { euros: "80" } })).get("r"), "are invalid (/params/euros: ")
      assert.include((await respond({ params: { euros: 8_000 } })).get("r"), "does not allow that")
      assert.include((await respond({ input: { euros: 80 } })).get("r"), "/input: this field looks like an edit")
      assert.include((await respond({ note: "half" })).get("r"), "/note: this is a parameter")
      assert.deepStrictEqual(ran, ["mail", "look"])
      const told = await respond({ params: { euros: 80 }, comment: "less" })
      assert.match(told.get("r")!, /changed the parameters, and the call ran with \{\\"euros\\":80\}.*refunded/)
      assert.deepStrictEqual(ran, ["mail", "look", "refund 8000"])
    })

    it("the model does not read a secret that the person has typed", async () => {
      for (const allowEdits of [false, true]) {
        const { ran, respond } = await asked(generate, { allowEdits })
        const told = (await respond({ params: { euros: 80, pin: "hunter2" } })).get("r")
        assert.include(told, "<redacted>")
        assert.notInclude(told, "hunter2")
        assert.strictEqual(ran.includes("refund 8000hunter2"), allowEdits)
      }
    })

    it("without allowEdits, an edit starts nothing, and a comment does no harm", async () => {
      const { ran, respond } = await asked(generate)
      assert.include((await respond({ params: { euros: 80 } })).get("r"), "(allowEdits)")
      await respond({ comment: "fine", params: { euros: 800 } })
      assert.deepStrictEqual(ran, ["mail", "look", "refund 80000"])
    })

    it("a late yes starts nothing, but a yes in time keeps its result", async () => {
      const options = { approvalExpires: "1 hour", settings: { refund: { approvalExpires: "1 minute" } } } as const
      const [late, early] = [await asked(generate, options), await asked(generate, options)]
      assert.match(late.approval.reason!, /^Answer before \d{4}-/)
      await early.respond({})
      await sleep(61_000)
      assert.include((await late.respond({})).get("r"), "has expired")
      assert.include((await early.respond({})).get("r"), "refunded")
      assert.deepStrictEqual([late.ran.at(-1), early.ran.slice(2)], ["look", ["refund 80000"]])
    })

    it("with approveFirst, reads run, and the model must make its writes again", async () => {
      const { ran, respond } = await asked(generate, { approveFirst: true })
      assert.deepStrictEqual(ran, ["look"])
      assert.include((await respond({})).get("m"), "call r needs an approval first")
      assert.deepStrictEqual(ran, ["look", "refund 80000"])
    })

    it("with approveFirst, an approved call waits for the other approvals of its turn", async () => {
      const two = [said("r", "refund", { euros: 1 }), said("s", "refund", { euros: 2 })]
      const { ran, respond } = await asked(generate, { approveFirst: true }, two)
      await respond({})
      assert.deepStrictEqual(ran, [])
    })
  })

it("an expiry that cannot be enforced is refused before anybody is asked", async () => {
  const tools = { send: tool({ inputSchema: z.object({}), ...asking, execute: async () => "sent" }) }
  const wrong = await toolscope(tools, { approvalExpires: "soon" as never }).catch(String)
  assert.include(wrong as string, 'approvalExpires must be a duration such as "10 seconds", got "soon"')
  await using ts = await toolscope(tools, { approvalExpires: 1_000 })
  const { error } = await both[0][1]({ model: modelOf([said("send")]).model, tools: ts.tools })
  assert.include(String(error), "approvalExpires needs the option `toolApproval: ts.toolApproval`")
})
