/**
 * A page that reloads shows what the server has accepted.
 */
import { assert, it } from "@effect/vitest"
import { type ChatsOptions, writerOf } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import { DatabaseSync } from "node:sqlite"
import * as z from "zod"
import { fileOfLog, gate, linesOf, open, until } from "./chats.ts"

type App = Awaited<ReturnType<typeof open>>

const messageOf = (id: string, text: string) => ({ id, role: "user", parts: [{ type: "text", text }] })
const ofAgUi = async ({ get }: App) => (await (await get("/ag-ui/7/messages")).json()) as Array<any>

const sendDuringSlowTool = async () => {
  const done = gate()
  const report = tool({ inputSchema: z.object({}), execute: () => done.then(() => "ready") })
  const app = await open([[{ call: "report" }], ["Mailed."]], { tools: { report } })
  await app.post("", { id: "7", messages: [messageOf("m1", "Report")] })
  await until(async () => (await app.history()).length === 2)
  await app.post("", { id: "7", messages: [messageOf("m2", "Mail it")] })
  return { app, done }
}

it("shows a message that was sent during a slow tool, and follows its reply", async () => {
  const { app, done } = await sendDuringSlowTool()
  assert.notInclude(await (await app.get("/7/messages", "bob")).text(), "Mail it")
  const page = app.useChat({ messages: await app.history() })
  assert.strictEqual(linesOf(page.messages).at(-1), "user: Mail it")
  const resumed = page.resumeStream()
  done.open()
  await resumed
  await until(async () => linesOf(await app.history()).includes("assistant: Mailed."))
  assert.deepStrictEqual(linesOf(page.messages).slice(-3), [
    "user: Mail it",
    "data-background: Succeeded",
    "assistant: Mailed."
  ])
  assert.include((page.lastMessage?.parts[0] as any).data, { toolName: "report", output: "ready" })
  assert.deepStrictEqual(
    page.messages.map(({ id }) => id),
    (await app.history()).map(({ id }) => id)
  )
})

it("shows that message in AG-UI, whose next run does not send it again", async () => {
  const { app, done } = await sendDuringSlowTool()
  const agent = app.agUi(await ofAgUi(app))
  assert.strictEqual(agent.messages.at(-1)!.content, "Mail it")
  const run = agent.runAgent()
  done.open()
  await run
  assert.strictEqual(agent.messages.at(-1)!.content, "Mailed.")
  assert.lengthOf(app.read().match(/Mail it/g)!, 1)
})

it("refuses to edit a message that the agent has not read, instead of dropping the new text", async () => {
  const { app, done } = await sendDuringSlowTool()
  const postAs = (text: string) => app.post("", { id: "7", messageId: "m2", messages: [messageOf("m2", text)] })
  assert.deepStrictEqual([(await postAs("Print it")).status, (await postAs("Mail it")).status], [409, 200])
  done.open()
})

it("tries a failed reply again when a page that has reloaded submits its messages", async () => {
  const app = await open([[new Error("down")], ["Hello."]], { maxRetries: 0 })
  await app.useChat().sendMessage({ text: "Hi" })
  const page = app.useChat({ messages: await app.history() })
  // a list of chats may show the last part of each
  assert.isNotEmpty(page.messages[1]!.parts)
  await page.sendMessage()
  assert.deepStrictEqual([page.error, linesOf(page.messages)], [undefined, ["user: Hi", "assistant: Hello."]])
})

const spent = { quota: () => ({ id: "ada", costs: { tokens: 1 } }) }

it.each<[string, Partial<ChatsOptions>, RegExp]>([
  ["BudgetExceeded", spent, /usage limit/],
  ["ModelFailed", { maxRetries: 0 }, /model has failed/]
])("shows a reply that ended as %s before its first word", async (end, options, error) => {
  const app = await open([[new Error("down")]], options)
  await app.useChat().sendMessage({ text: "Hi" })
  const page = app.useChat({ messages: await app.history() })
  assert.deepInclude(page.messages[1]!.metadata, { end })
  await page.resumeStream()
  assert.match(page.error!.message, error)
  assert.lengthOf(page.messages, 2)
  const [{ metadata }] = await ofAgUi(app)
  assert.strictEqual(metadata.reply.end, end)
  assert.match(metadata.reply.errorText, error)
  await app.chats.import("8", await app.chats.messages("7"), { owner: "ada" })
})

it("shows a message that a failed run has not read, and does not wait for its reply", async () => {
  const app = await open([], { quota: () => Promise.reject(new Error("down")) })
  await app.useChat().sendMessage({ text: "Hi" })
  const page = app.useChat({ messages: await app.history() })
  await page.resumeStream()
  assert.deepStrictEqual([linesOf(page.messages), page.error?.message], [["user: Hi"], "The chat cannot run."])
})

it("drops bulky transient parts from the log, after a page on another instance has got them", async () => {
  const [log, joined] = [fileOfLog(), gate()]
  const execute = async (_: object, options: object) => {
    await joined
    for (let i = 0; i < 200; i++) writerOf(options).write({ type: "data-line", data: "x".repeat(999), transient: true })
    return "built"
  }
  const tools = { build: tool({ inputSchema: z.object({}), execute }) }
  const worker = await open([[{ call: "build" }]], { log, tools })
  const other = await open([], { log, tools, pollEvery: "never" })
  const sent = worker.chats.send("7", "Build", { owner: "ada", id: "m1" })
  await until(async () => (await other.history()).length === 2)
  const stream = await other.get("/7/stream")
  joined.open()
  assert.lengthOf((await stream.text()).match(/data-line/g)!, 200)
  await sent
  const before = await worker.history()
  await worker.chats.close()
  const later = await open([], { log, tools })
  assert.deepStrictEqual(await later.history(), before)
  using database = new DatabaseSync(log)
  assert.isBelow(
    database.prepare("SELECT sum(length(body)) AS size FROM toolscope_mail").get()!["size"] as number,
    70_000
  )
})

it("gives every transient part to a client that reads slowly", async () => {
  const [log, begun] = [fileOfLog(), gate()]
  const execute = async (_: object, options: object) => {
    await begun
    for (let i = 0; i < 400; i++) writerOf(options).write({ type: "data-line", data: "x".repeat(999), transient: true })
    return "built"
  }
  const app = await open([[{ call: "build" }]], { log, tools: { build: tool({ inputSchema: z.object({}), execute }) } })
  const { body } = await app.post("", { id: "7", messages: [messageOf("m1", "Build")] })
  using database = new DatabaseSync(log, { timeout: 5_000 })
  const isDropped = () =>
    database.prepare("SELECT 1 FROM toolscope_mail WHERE body LIKE '%toolscope-dropped%'").all().length >= 6
  let text = ""
  for await (const bytes of body!) {
    text += Buffer.from(bytes).toString()
    begun.open()
    if (text.includes("data-line")) await until(isDropped)
  }
  assert.lengthOf(text.match(/data-line/g)!, 400)
})
