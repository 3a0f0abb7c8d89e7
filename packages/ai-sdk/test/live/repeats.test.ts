/**
 * The published clients show a change in doubt, and that doubt holds calls in other chats.
 */
import { tool } from "ai"
import { assert, it } from "vitest"
import * as z from "zod"
import { gate, linesOf, open, partsIn, until } from "./chats.ts"

const pay = [{ call: "pay", input: { order: "A" } }]
const inputSchema = z.object({ order: z.string(), note: z.string().optional() })
const worded = (note: string) => [{ call: "pay", input: { order: "A", note } }]

/** A bank that loses its first `lost` answers. */
const bank = (contract: object = {}, lost = 1) => {
  const paid: Array<string> = []
  const execute = async (_: unknown, { context }: any) =>
    paid.push(context.userId) > lost || assert.fail("fetch failed")
  const contracts = { pay: { effect: "destructive", ...contract } } as const
  return { paid, options: { tools: { pay: tool({ inputSchema, execute }) }, contracts } }
}

it("useChat shows the doubt and the warning, and only a yes pays again", async () => {
  const { options, paid } = bank()
  const app = await open([pay, pay, pay], options)
  const chat = app.useChat()
  await chat.sendMessage({ text: "Pay" })
  await chat.sendMessage({ text: "No, do not pay again" })
  for (const messages of [chat.messages, await app.history()]) {
    assert.include(partsIn({ messages }, "pay")[0].errorText, "may have happened")
    assert.match(linesOf(messages).at(-1)!, /Check before you approve pay again. An equal call .* may have happened/)
  }
  assert.lengthOf(paid, 1)
  await chat.addToolApprovalResponse({ id: partsIn(chat, "pay")[2].approval.id, approved: true })
  await until(() => linesOf(chat.messages).at(-1) === "assistant: Done.")
  assert.lengthOf(paid, 2)
})

it("AG-UI shows a change that a probe has found, and the warning", async () => {
  const app = await open([pay, pay], bank({ probe: () => true }).options)
  const agent = app.agUi([{ id: "m", role: "user", content: "Pay" }])
  await agent.runAgent()
  assert.match(JSON.stringify(agent.messages), /its change has happened.*Check before you approve pay again/)
})

it.each([
  ["equal parameters", {}, ["ada", "bob"]],
  ["an identity", { identity: ["order"] }, ["ada"]],
  ["an identity with the owner", { identity: (_: unknown, owner: string) => owner }, ["ada", "bob"]]
])("a doubt holds in other chats, by %s", async (_, contract, payers) => {
  const { options, paid } = bank(contract)
  const app = await open([pay, ["Hm."], pay, pay], options)
  const chats = [app.useChat({ id: "first" }), app.useChat({ id: "2" }), app.useChat({ id: "3" }, "bob")]
  for (const chat of chats) await chat.sendMessage({ text: "Pay" })
  assert.deepStrictEqual([paid, partsIn(chats[1]!, "pay")[0].state], [payers, "approval-requested"])
  assert.notInclude(app.read(), "session_first")
})

it("a dropped change is held, also in other words, until the next message has its answer", async () => {
  const { options, paid } = bank({}, 0)
  const [first, second] = [worded("Your order has shipped"), worded("We have shipped your order")]
  const chat = (await open([first, ["Sent."], ["Sent!"], second, ["Fine."], first], options)).useChat()
  await chat.sendMessage({ text: "Send it" })
  await chat.regenerate()
  await chat.sendMessage({ text: "Is it sent?" })
  await chat.addToolApprovalResponse({ id: partsIn(chat, "pay")[0].approval.id, approved: false })
  await until(() => chat.status === "ready" && linesOf(chat.messages).at(-1) === "assistant: Fine.")
  assert.lengthOf(paid, 1)
  await chat.sendMessage({ text: "Send another" })
  assert.lengthOf(paid, 2)
})

it("a background call that is running holds no other work back", async () => {
  const [rest, begun] = [gate(), [] as Array<unknown>]
  const app = await open([worded("a cat on a roof"), ["Begun."], worded("two dogs in the snow")], {
    tools: { pay: tool({ inputSchema, execute: ({ note }) => (begun.push(note), rest) }) },
    contracts: { pay: "irreversible" },
    settings: { pay: { background: true } }
  })
  const chat = app.useChat()
  for (const count of [1, 2]) {
    await chat.sendMessage({ text: "Draw" })
    await until(() => begun.length === count)
  }
  rest.open()
  assert.deepStrictEqual(begun, ["a cat on a roof", "two dogs in the snow"])
})

it.each([
  [{}, "It may have happened"],
  [{ pay: "readOnly" }, "Nothing was changed"]
] as const)("a call that the browser never answers, with the contracts %o", async (contracts, told) => {
  const app = await open([pay], { tools: { pay: tool({ inputSchema }) }, contracts })
  const chat = app.useChat()
  for (const text of ["Pay", "Was it sent?"]) await chat.sendMessage({ text })
  assert.include(app.read(), told)
})
