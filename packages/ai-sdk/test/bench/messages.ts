/**
 * `npm run bench messages`: the cost of a message with `createChats` on an SQLite file, beside `streamText` that loads and saves
 * one row for each message. A message makes three reads, and gets 200 tokens at 30 a second. Six chats run at once.
 */
import {
  convertToModelMessages,
  createUIMessageStreamResponse,
  stepCountIs,
  streamText,
  toUIMessageStream,
  type UIMessage
} from "ai"
import assert from "node:assert"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { type App, model, openShop, say, type Script, statementsOf, toolsOf } from "./shop.ts"

const plain = (file: string): App & AsyncDisposable => {
  const [db, tools] = [new DatabaseSync(file), toolsOf([])]
  db.exec("PRAGMA journal_mode = WAL; CREATE TABLE messages (chat, seq, body, PRIMARY KEY (chat, seq))")
  const [load, save] = [
    db.prepare("SELECT body FROM messages WHERE chat = ? ORDER BY seq"),
    db.prepare("INSERT INTO messages VALUES (?, ?, ?)")
  ]
  return {
    fetch: async (request) => {
      const { id, message } = (await request.json()) as { id: string; message: UIMessage }
      const all = [...load.all(id).map(({ body }) => JSON.parse(body as string) as UIMessage), message]
      save.run(id, all.length, JSON.stringify(message))
      const result = streamText({ model, tools, messages: await convertToModelMessages(all), stopWhen: stepCountIs(5) })
      const stream = toUIMessageStream({
        stream: result.stream,
        originalMessages: all,
        onEnd: ({ responseMessage }) => void save.run(id, all.length + 1, JSON.stringify(responseMessage))
      })
      return createUIMessageStreamResponse({ stream })
    },
    [Symbol.asyncDispose]: async () => db.close()
  }
}

const chats = ["a", "b", "c", "d", "e", "f"]
const [text, paced] = ["word ".repeat(200), { word: "word ", times: 200, gap: 33 }]

const round = async (app: App, script: Script) => {
  const answers = await Promise.all(chats.map((id) => say(app, id, { calls: ["read", "read", "read"], ...script })))
  for (const answer of answers) assert.strictEqual(answer.text, text)
  return answers[0]!.chunks.filter(({ type }) => type === "text-delta").length
}

const measure = async (app: App) => {
  const sent = await statementsOf(() => round(app, paced))
  const before = process.cpuUsage()
  const updates = Math.min(await round(app, paced), await round(app, paced))
  const { system, user } = process.cpuUsage(before)
  const [rows, each] = [sent.flatMap(({ rows }) => rows), (total: number) => Math.round(total / chats.length)]
  return {
    "ms of CPU": each((system + user) / 2_000),
    statements: each(sent.length),
    "rows read": each(rows.length),
    "kB read": each(JSON.stringify(rows).length / 1_000),
    "updates of the text": updates
  }
}

const folder = mkdtempSync(join(tmpdir(), "toolscope-bench-"))
const table: Record<string, object> = {}
for (const [name, open] of Object.entries({ streamText: plain, createChats: (log: string) => openShop({ log }) })) {
  await using app = await open(join(folder, `${name}.db`))
  for (let sent = 0; sent < 20; sent++) await round(app, { ...paced, gap: 0 })
  table[`${name} after 20`] = await measure(app)
  for (let sent = 23; sent < 200; sent++) await round(app, { word: text })
  table[`${name} after 200`] = await measure(app)
}
rmSync(folder, { recursive: true })
console.table(table)
