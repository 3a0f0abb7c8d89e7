/**
 * A route that makes its tools for each request.
 */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { inboxOf, openLog } from "@toolscope/promise"
import { type ModelMessage, tool } from "ai"
import * as z from "zod"
import { type Options, toolscope } from "../src/index.ts"
import { generate, modelOf, type Said, said, stream } from "./support.ts"

const makeRoute = (options: Options<any>) => {
  const bank = { payments: 0 }
  const execute = (): Promise<string> => (
    bank.payments++,
    Promise.reject(Object.assign(new Error("lost"), { status: 502 }))
  )
  const open = () =>
    toolscope({ pay: tool({ inputSchema: z.object({}), execute }) }, { contracts: { pay: "irreversible" }, ...options })
  const request = async (messages: Array<ModelMessage> = [pay]) =>
    stream({ model: modelOf([said(crypto.randomUUID(), "pay")]).model, tools: (await open()).tools, messages })
  return { bank, open, request }
}

const pay: ModelMessage = { role: "user", content: "Pay" }

it.each([false, true])(
  "a request that continues an answer is no message that allows a repeat (log: %s)",
  async (hasLog) => {
    await using log = await openLog()
    const { bank, request } = makeRoute({
      conversation: crypto.randomUUID(),
      holdRepeats: "message",
      ...(hasLog && { log })
    })
    await request()
    const refused = await request()
    await request([pay, ...refused.messages.slice(0, 2)])
    assert.strictEqual(bank.payments, 1)
    await request()
    assert.strictEqual(bank.payments, 2)
  }
)

it("with a log, the inbox closes a doubt, and closeDoubt says so", async () => {
  await using log = await openLog()
  const { bank, open, request } = makeRoute({ conversation: "ann@example.com/7", log })
  for (const _ of [1, 2]) await request()
  const { items } = await inboxOf(log).list()
  assert.deepStrictEqual([bank.payments, items.length], [1, 1])
  const { closeDoubt } = await open()
  assert.throws(() => closeDoubt(items[0]!.key!, "notHappened"), /inboxOf/)
  await inboxOf(log).close(items[0]!.id, "notHappened")
  await request()
  assert.strictEqual(bank.payments, 2)
})

it("refuses a log without a name, and the name of a file", async () => {
  await using log = await openLog()
  await expect(toolscope({}, { log })).rejects.toThrow("log needs conversation")
  await expect(toolscope({}, { conversation: "7", log: "log.db" as never })).rejects.toThrow("await openLog()")
})

it("warns of a call that comes after the route has closed its tools", async () => {
  using errors = vi.spyOn(console, "error").mockReturnValue()
  const ts = await toolscope({ late: tool({ inputSchema: z.object({}), execute: () => "ran" }) })
  await ts.close()
  await stream({ model: modelOf([said("late")]).model, tools: ts.tools })
  assert.match(errors.mock.calls.join(), /"late" did not run.*instead of await using/)
})

describe.each([generate, stream])("a long result (%#)", (run) => {
  const readLength = async (more: object, options: Options<any> = {}) => {
    const { tools } = await toolscope(
      { dump: tool({ inputSchema: z.object({}), execute: () => "x".repeat(80_000) }) },
      options
    )
    const { model, shown } = modelOf([said("dump")])
    await run({ model, tools, ...more })
    return JSON.stringify(shown[1]).length
  }

  it("stays whole where activeTools hides the tool for its rest, unless the application has set a limit", async () => {
    assert.isBelow(await readLength({}), 60_000)
    assert.isAbove(await readLength({ activeTools: ["dump"] }), 80_000)
    assert.isBelow(await readLength({ activeTools: ["dump"] }, { resultLimits: { call: 1_000 } }), 5_000)
  })
})

it("with a log, an approval that is sent twice runs once, and a new one for an equal call runs too", async () => {
  await using log = await openLog()
  let mails = 0
  const request = async (messages: Array<ModelMessage>, ...turns: Array<Said>) => {
    const mail = tool({ inputSchema: z.object({}), execute: () => ++mails })
    const { tools } = await toolscope({ mail }, { contracts: { mail: "irreversible" }, conversation: "resent", log })
    return generate({ model: modelOf(...turns).model, tools, messages, toolApproval: { mail: "user-approval" } })
  }
  for (const expected of [1, 2]) {
    const { messages, parts } = await request([pay], [said("call_0", "mail")])
    const { approvalId } = parts.find(({ type }) => type === "tool-approval-request")
    const yes: ModelMessage = {
      role: "tool",
      content: [{ type: "tool-approval-response", approvalId, approved: true }]
    }
    for (const _ of [1, 2]) await request([pay, ...messages, yes])
    assert.strictEqual(mails, expected)
  }
})
