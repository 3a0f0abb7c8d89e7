/**
 * One server of `npm run bench messages`, in a process of its own. It sends its URL, and answers each message with its CPU time.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { createChats } from "@toolscope/ai-sdk/chat"
import {
  convertToModelMessages,
  createUIMessageStreamResponse,
  isStepCount,
  streamText,
  toUIMessageStream,
  type UIMessage
} from "ai"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { DatabaseSync } from "node:sqlite"
import { text } from "node:stream/consumers"
import { type App, toolsOf } from "../../ai-sdk/test/bench/shop.ts"

const [kind, baseURL, file] = process.argv.slice(2) as [string, string, string]
const model = createOpenAI({ baseURL, apiKey: "none" }).chat("mock")
const tools = { read: toolsOf([]).read }

/** A route that loads the chat, and saves one row for each message. */
const openPlain = (): App => {
  const db = new DatabaseSync(file)
  db.exec("PRAGMA journal_mode = WAL; CREATE TABLE messages (chat, seq, body, PRIMARY KEY (chat, seq))")
  const load = db.prepare("SELECT body FROM messages WHERE chat = ? ORDER BY seq")
  const save = db.prepare("INSERT INTO messages VALUES (?, ?, ?)")
  return {
    fetch: async (request) => {
      const { id, message } = (await request.json()) as { id: string; message: UIMessage }
      const all = [...load.all(id).map(({ body }) => JSON.parse(body as string) as UIMessage), message]
      save.run(id, all.length, JSON.stringify(message))
      const result = streamText({ model, tools, messages: await convertToModelMessages(all), stopWhen: isStepCount(5) })
      const stream = toUIMessageStream({
        stream: result.stream,
        originalMessages: all,
        onEnd: ({ responseMessage }) => void save.run(id, all.length + 1, JSON.stringify(responseMessage))
      })
      return createUIMessageStreamResponse({ stream })
    }
  }
}

const app: App =
  kind === "streamText"
    ? openPlain()
    : await createChats({ model, tools, log: file, contracts: { read: "readOnly" }, user: () => ({ id: "ada" }) })

const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  const serve = async (): Promise<void> => {
    const init = { method: "POST", headers: { "content-type": "application/json" }, body: await text(request) }
    const answer = await app.fetch(new Request("http://localhost/api/chat", init))
    response.writeHead(answer.status, Object.fromEntries(answer.headers))
    for await (const bytes of answer.body!) response.write(bytes)
    response.end()
  }
  void serve()
})
await once(server.listen(0, "127.0.0.1"), "listening")

process.on("disconnect", () => process.exit())
process.on("message", () => {
  const { system, user } = process.cpuUsage()
  process.send!((system + user) / 1_000)
})
process.send!(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
