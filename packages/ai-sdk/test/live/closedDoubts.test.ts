/**
 * The warning of a duplicate's approval follows the entry of the first call. The bank's ledger judges.
 */
import { inboxOf, openLog } from "@toolscope/promise"
import { tool } from "ai"
import { assert, it, onTestFinished } from "vitest"
import * as z from "zod"
import { fileOfLog, linesOf, open, partsIn, type Piece, until } from "./chats.ts"

const pay = (order = "A") => ({ call: "pay", input: { order } })

/** The bank loses its first `lost` responses. */
const openShop = async (answers: Array<Array<Piece>>, lost = 1, more: object = {}) => {
  const [file, requests] = [fileOfLog(), [] as Array<string>]
  const execute = async ({ order }: { order: string }) => requests.push(order) > lost || assert.fail("fetch failed")
  const tools = { pay: tool({ inputSchema: z.object({ order: z.string() }), execute }) }
  const app = await open(answers, { log: file, tools, contracts: { pay: "irreversible" }, ...more })
  const log = await openLog(file)
  onTestFinished(() => log.close())
  const inbox = inboxOf(log)
  const close = async (text: string, as: "happened" | "notHappened") =>
    inbox.close((await inbox.list({ kinds: ["doubt"], text })).items[0]!.id, as)
  const send = (chat = "7") => app.chats.send(chat, "Pay", { owner: "ada", id: "1" })
  return { ...app, close, inbox, requests, send }
}

it("a warning goes once its doubt is ruled out, in every view, and a yes pays", async () => {
  const shop = await openShop([[pay("order-1")], ["Hm."], [pay("order-1")]])
  await shop.send("first")
  const [asked] = (await shop.send()).questions
  assert.match(asked!.warning!, /An equal call .* may have happened/)
  assert.match(JSON.stringify(await shop.history()), /Check before you approve/)

  await shop.close("order-1", "notHappened")
  const { warning: _, ...unwarned } = { ...asked!, prompt: asked!.prompt.split("\n")[0]! }
  assert.deepStrictEqual((await shop.send()).questions, [unwarned])
  const [entry] = (await shop.inbox.list()).items
  for (const view of [entry, await shop.inbox.get(entry!.id), await shop.history()])
    assert.notMatch(JSON.stringify(view), /may have happened|Check before/)

  const chat = shop.useChat({ messages: await shop.history() })
  await chat.addToolApprovalResponse({ id: partsIn(chat, "pay")[0].approval.id, approved: true })
  await until(() => linesOf(chat.messages).at(-1) === "assistant: Done.")
  assert.lengthOf(shop.requests, 2)
  assert.notMatch(JSON.stringify([chat.messages, await shop.history()]), /may have happened/)
})

it("a warning says that the call has happened, and only a yes to a later question pays", async () => {
  const shop = await openShop([[pay("order-1")], [pay("order-1")], [pay("order-1")]])
  await shop.send()
  await shop.close("order-1", "happened")
  const [first] = (await shop.send()).questions
  assert.match(first!.warning!, /^An equal call of [^\n]* UTC has happened\.$/)
  assert.match(linesOf(await shop.history()).at(-1)!, /Check before you approve pay again.* has happened/)
  // this yes may come from a page that still says "may have happened"
  await shop.chats.answer("7", first!.id, true)
  const [second] = (await shop.send()).questions
  assert.lengthOf(shop.requests, 1)
  await shop.chats.answer("7", second!.id, true)
  await shop.send()
  assert.lengthOf(shop.requests, 2)
})

it("only the lines of the closed entry change", async () => {
  const shop = await openShop([[pay("order-1"), pay("order-2"), pay("order-3")], [pay("order-1")]], 3)
  const [before] = (await shop.send()).questions
  await shop.close("order-2", "notHappened")
  const [after] = (await shop.send()).questions
  assert.match(before!.prompt, /order-2/)
  assert.deepStrictEqual(after, { ...before!, prompt: before!.prompt.replace(/\n.*order-2.*/, "") })
  await shop.close("order-1", "notHappened")
  const [last] = (await shop.send()).questions
  assert.isUndefined(last!.warning)
  assert.match(last!.prompt, /^.*\nAnother call .*order-3.* may have happened\.$/)
})

it("an approval keeps the warning under which it was decided", async () => {
  const shop = await openShop([[pay("order-1")], [pay("order-1")]])
  await shop.chats.deny("7", (await shop.send()).questions[0]!.id)
  await shop.send()
  await shop.close("order-1", "notHappened")
  const [entry] = (await shop.inbox.list({ kinds: ["approval"], closed: true })).items
  assert.match(entry!.question!.warning!, /may have happened/)
  assert.match(JSON.stringify(await shop.history()), /Check before you approve/)
})

it("follows for a reviewer's call, which waits in the background", async () => {
  const more = { toolApproval: { pay: "user-approval" }, settings: { pay: { approver: "reviewer" } } }
  const shop = await openShop([[pay("order-1")], ["Asked."], [pay("order-1")], ["Asked again."]], 1, more)
  const asked = async () => (await shop.send()).questions[0]
  await until(asked)
  await shop.chats.answer("7", (await asked())!.id, true, { by: "Grace" })
  await until(async () => (await asked())?.warning)
  await shop.close("order-1", "notHappened")
  assert.notMatch(JSON.stringify(await asked()), /may have happened/)
})

it("follows for a keyed repeat, which only its prompt mentions", async () => {
  const more = {
    contracts: { pay: { effect: "destructive", repeat: "keyed" } },
    toolApproval: { pay: "user-approval" }
  }
  const keyed = await openShop([[pay("order-1")], [pay("order-1")]], 1, more)
  await keyed.chats.answer("7", (await keyed.send()).questions[0]!.id, true)
  assert.match((await keyed.send()).questions[0]!.prompt, /may have happened/)
  await keyed.close("order-1", "happened")
  const [repeat] = (await keyed.send()).questions
  assert.match(repeat!.prompt, /has happened/)
  assert.isUndefined(repeat!.warning)
})
