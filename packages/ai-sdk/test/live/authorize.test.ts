/**
 * Rules, approvals and the people who answer them, through the published clients.
 */
import { codeTool } from "@toolscope/code/promise"
import { tool } from "ai"
import { assert, expect, it } from "vitest"
import * as z from "zod"
import { asking, type Client, fileOfLog, linesOf, open, partsIn, payInto, until } from "./chats.ts"
import { Inbox } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"

const pay = (euros: number) => [{ call: "pay", input: { euros } }]
const openIn = ({ messages }: Pick<Client, "messages">): any =>
  messages.at(-1)!.parts.find((part) => "state" in part && part.state === "approval-requested")
const manual = { sendAutomaticallyWhen: () => false }
const reply = async (chat: Client, approved: boolean, reason?: string) => {
  await chat.addToolApprovalResponse({ id: openIn(chat).approval.id, approved, ...(reason && { reason }) })
  await chat.sendMessage()
}
const forReviewer = async (log: string) => {
  const read = () => Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(log), (one) => Inbox.list(one))))
  await until(async () => (await read()).items[0]?.question?.approver)
  return (await read()).items[0]!.question!
}

it.each([
  ["directly", pay, {}],
  ["in a plan", (euros: number) => [{ call: "fanout", input: { plan: { call: "pay", params: { euros } } } }], {}],
  [
    "in a program",
    (euros: number) => [{ call: "run_code", input: { code: `await tools.pay({ euros: ${euros} })` } }],
    { code: codeTool }
  ],
  ["in the background", pay, { settings: { pay: { background: true } } }]
])("an async needsApproval reads the messages %s", async (_, call, options) => {
  const [paid, seen] = [[] as Array<number>, [] as Array<unknown>]
  const rule = async (_: unknown, { messages }: any) => (seen.push(messages.map(({ role }: any) => role)), false)
  await (
    await open([call(5)], { tools: { pay: payInto(paid, rule) }, ...options })
  )
    .useChat()
    .sendMessage({ text: "Pay" })
  await until(() => paid.length)
  assert.deepStrictEqual(seen, [["user"]])
})

it("toolApproval replaces needsApproval, and authorize does not", async () => {
  const paid: Array<number> = []
  const statuses = ["approved", { type: "denied", reason: "odd" }, "user-approval"] as const
  const app = await open([pay(0), pay(1), [...pay(2), { call: "tip", input: { euros: 3 } }]], {
    tools: { pay: payInto(paid), tip: payInto(paid) },
    toolApproval: { pay: ({ euros }: any) => statuses[euros] },
    authorize: () => "allow"
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Pay" })
  assert.deepStrictEqual(
    [paid, linesOf(chat.messages).slice(-2)],
    [[0], ["tool-pay approval-requested", "tool-tip approval-requested"]]
  )
  assert.include(app.read(), "odd")
})

it("a rule covers a tool of the browser, and offer one of the provider", async () => {
  const inputSchema = z.object({})
  const search = { type: "provider", id: "acme.search", args: {}, isProviderExecuted: true, inputSchema }
  const tools = { search, locate: tool({ inputSchema }) }
  const app = await open([[{ call: "locate" }]], {
    tools,
    authorize: () => "deny",
    offer: async (name) => name !== "search"
  })
  const chat = app.useChat({ onToolCall: () => assert.fail("the browser has got the call") })
  await chat.sendMessage({ text: "Where am I?" })
  assert.deepStrictEqual(linesOf(chat.messages).slice(1), ["tool-locate output-error Denied", "assistant: Done."])
  assert.notInclude(JSON.stringify(app.model.doStreamCalls[0]!.tools), "acme")
  await expect(open([], { tools, toolApproval: { search: "denied" } })).rejects.toThrow("the provider runs search")
  await expect(open([], { modelSettings: { activeTools: [] } as never })).rejects.toThrow("modelSettings.activeTools")
})

it.each(["authorize", "offer"])(
  "%s denies a user who has lost their role, also for the rest of the answer",
  async (way) => {
    const paid: Array<number> = []
    let role = "treasurer"
    const app = await open([pay(900), pay(1)], {
      tools: { pay: payInto(paid, ({ euros }: any) => euros > 1) },
      user: () => ({ id: "ada", context: { role } }),
      ...(way === "offer"
        ? { offer: (_, chat) => chat["role"] === "treasurer" }
        : { authorize: (_, chat) => (chat["role"] === "treasurer" ? "allow" : "deny") })
    })
    const chat = app.useChat(manual)
    await chat.sendMessage({ text: "Pay" })
    role = "guest"
    await reply(chat, true)
    assert.deepStrictEqual([paid, linesOf(chat.messages).at(-1)], [[], "assistant: Done."])
  }
)

it("a reviewer is somebody else, and their yes runs with the owner's newest context", async () => {
  const [log, roles] = [fileOfLog(), [] as Array<string>]
  let role = "treasurer"
  const execute = (_: unknown, { context }: any) => roles.push(context.role)
  const app = await open([pay(900)], {
    log,
    tools: { pay: tool({ inputSchema: z.object({ euros: z.number() }), ...asking(), execute }) },
    settings: { pay: { approver: "reviewer" } },
    user: () => ({ id: "ada", context: { role } })
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Pay" })
  const { id } = await forReviewer(log)
  role = "guest"
  await chat.sendMessage({ text: "Well?" })
  await expect(app.chats.answer("7", id, true, { by: "ada" })).rejects.toThrow("reviewer")
  await app.chats.answer("7", id, true, { by: "bob" })
  await until(() => roles.length)
  assert.deepStrictEqual(roles, ["guest"])
})

it("the page rests while the owner's yes waits for a reviewer", async () => {
  const log = fileOfLog()
  const app = await open([pay(50)], {
    log,
    tools: { pay: payInto([]) },
    authorize: ({ approval }) => (approval ? { decision: "ask", approver: "reviewer" } : "ask")
  })
  const chat = app.useChat()
  await chat.sendMessage({ text: "Pay" })
  await chat.addToolApprovalResponse({ id: openIn(chat).approval.id, approved: true })
  await forReviewer(log)
  await until(() => chat.status === "ready")
  await new Promise((resolve) => setTimeout(resolve, 200))
  assert.lengthOf(app.posts, 2)
})

it("an edit in AG-UI goes to a reviewer", async () => {
  const [log, paid] = [fileOfLog(), [] as Array<number>]
  const app = await open([pay(50)], {
    log,
    tools: { pay: payInto(paid) },
    authorize: ({ params }: any) => (params.euros > 1000 ? { decision: "ask", approver: "reviewer" } : "allow")
  })
  const agent = app.agUi([{ id: "m", role: "user", content: "Pay" }])
  await agent.runAgent()
  const interruptId = openIn({ messages: await app.history() }).approval.id
  await agent.runAgent({
    resume: [{ interruptId, status: "resolved", payload: { approved: true, editedArgs: { euros: 5000 } } }]
  })
  const { id, params } = await forReviewer(log)
  assert.deepStrictEqual([params, paid], [{ euros: 5000 }, []])
  await app.chats.answer("7", id, true, { by: "bob" })
  await until(() => paid[0] === 5000)
})

it('"always" lasts until it is revoked, and covers no held repeat', async () => {
  const paid: Array<number> = []
  const execute = ({ euros }: { euros: number }) => (paid.push(euros), euros !== 3 || assert.fail("fetch failed"))
  const tools = { pay: tool({ inputSchema: z.object({ euros: z.number() }), ...asking(), execute }) }
  const app = await open([pay(1), pay(2), pay(3), pay(3), ["Hm."], pay(4)], { tools, allowAlways: ["pay"] })
  const chat = app.useChat(manual)
  await chat.sendMessage({ text: "Pay" })
  await reply(chat, true, "always")
  assert.match(JSON.stringify(chat.messages), /Check before you approve/)
  await reply(chat, false)
  expect(await (await app.get("/7/allowances")).json()).toMatchObject([{ tool: "pay", by: "ada" }])
  assert.strictEqual((await app.post("/7/revoke", { tool: "pay" }, "bob")).status, 404)
  await app.post("/7/revoke", { tool: "pay" })
  await chat.sendMessage({ text: "Pay more" })
  assert.deepStrictEqual([paid, openIn(chat).input, await app.chats.allowances("7")], [[1, 2, 3], { euros: 4 }, []])
})

it('"always" is a plain yes unless the application allows it', async () => {
  const paid: Array<number> = []
  const chat = (await open([pay(1), pay(2)], { tools: { pay: payInto(paid) } })).useChat(manual)
  await chat.sendMessage({ text: "Pay" })
  await reply(chat, true, "always")
  assert.deepStrictEqual([paid, openIn(chat).input], [[1], { euros: 2 }])
})

it("a no lasts until the person writes again, and keeps its reason", async () => {
  const app = await open([pay(1), pay(2), pay(1), ["I see."], pay(1)], { tools: { pay: payInto([]) } })
  const chat = app.useChat(manual)
  await chat.sendMessage({ text: "Pay" })
  await reply(chat, false, "too much")
  await reply(chat, true)
  assert.include(app.read(), "already refused")
  for (const messages of [chat.messages, await app.history()])
    assert.strictEqual(partsIn({ messages }, "pay")[0].approval.reason, "too much")
  await chat.sendMessage({ text: "Pay after all" })
  assert.deepStrictEqual(openIn(chat).input, { euros: 1 })
})

it("an approval expires while its chat sleeps, and pages nobody", async () => {
  const paged: Array<unknown> = []
  const app = await open([pay(1)], {
    tools: { pay: payInto([]) },
    settings: { pay: { approvalExpires: "2 seconds" } },
    inbox: { onPerson: (entry) => paged.push(entry) }
  })
  await app.useChat().sendMessage({ text: "Pay" })
  await until(async () => linesOf(await app.history()).at(-1) === "assistant: Done.")
  assert.include(app.read(), "nobody answered in time")
  assert.deepStrictEqual([openIn({ messages: await app.history() }), paged], [undefined, []])
})
