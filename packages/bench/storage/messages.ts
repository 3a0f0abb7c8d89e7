/**
 * `npm run bench messages`: the CPU time of a chat message in a deployed server, with `createChats` and with `streamText`.
 *
 * A provider's real client reads the model over HTTP, and six browsers come over HTTP, each in its own time. Only the servers'
 * processes count. Run it on an idle machine, because load raises the ratio.
 */
import assert from "node:assert"
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { type App, say, type Script } from "../../ai-sdk/test/bench/shop.ts"

const chats = 6
const rounds = 5
const warmUpRounds = 20
const word = "word "
let orders = 0

/** Plays the script in the user's last message, as chunks of OpenAI's chat completions. */
const complete = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
  const { messages } = (await json(request)) as { messages: ReadonlyArray<{ role: string; content: string }> }
  const { calls, gap, times } = JSON.parse(
    messages.findLast(({ role }) => role === "user")!.content
  ) as Required<Script>
  const send = (delta: object, finish_reason: string | null): void =>
    void response.write(`data: ${JSON.stringify({ id: "c", choices: [{ index: 0, delta, finish_reason }] })}\n\n`)
  response.writeHead(200, { "content-type": "text/event-stream" })
  if (messages.at(-1)!.role === "user") {
    const tool_calls = calls.map((name, index) => ({
      index,
      id: crypto.randomUUID(),
      type: "function",
      function: { name, arguments: JSON.stringify({ order: ++orders }) }
    }))
    send({ tool_calls }, "tool_calls")
  } else
    for (let sent = 1, start = performance.now(); sent <= times; sent++) {
      await sleep(Math.max(1, start + sent * gap - performance.now()))
      send({ content: word }, sent === times ? "stop" : null)
    }
  response.end("data: [DONE]\n\n")
}

await using provider = createServer(
  { keepAliveTimeout: 600_000 },
  (request, response) => void complete(request, response)
)
await once(provider.listen(0, "127.0.0.1"), "listening")
const folder = mkdtempSync(join(tmpdir(), "toolscope-bench-"))

interface Server extends App, Disposable {
  readonly cpuMillis: () => Promise<number>
}

const start = async (kind: "streamText" | "createChats"): Promise<Server> => {
  const args = [kind, `http://127.0.0.1:${(provider.address() as AddressInfo).port}`, join(folder, `${kind}.db`)]
  const child = fork(new URL("messagesServer.ts", import.meta.url), args, { execArgv: ["--no-warnings"] })
  const [url] = (await once(child, "message")) as [string]
  return {
    fetch: async (request) => fetch(url, { method: "POST", body: await request.text() }),
    cpuMillis: async () => {
      child.send("cpu")
      return (await once(child, "message"))[0]
    },
    [Symbol.dispose]: () => child.disconnect()
  }
}

/** Sends one message in each chat, `apartMillis` after the one before. Returns the CPU time for each message. */
const round = async (server: Server, name: string, pace: Script, apartMillis: number): Promise<number> => {
  const before = await server.cpuMillis()
  const chat = async (_: unknown, index: number): Promise<void> => {
    await sleep(index * apartMillis)
    const { text } = await say(server, `${name}-${index}`, { calls: ["read", "read", "read"], ...pace })
    assert.strictEqual(text, word.repeat(pace.times!))
  }
  await Promise.all(Array.from({ length: chats }, chat))
  // a server still stores after its response has ended
  await sleep(apartMillis)
  return ((await server.cpuMillis()) - before) / chats
}

const meanOf = (values: ReadonlyArray<number>): number => values.reduce((sum, value) => sum + value) / values.length

{
  using plain = await start("streamText")
  using ours = await start("createChats")
  for (let i = 0; i < warmUpRounds; i++)
    for (const server of [plain, ours]) await round(server, `warm${Math.floor(i / 8)}`, { times: 100, gap: 2 }, 0)

  console.log(
    "| three reads, and then | `streamText` | `createChats` | added | ratio |\n| --- | ---: | ---: | ---: | ---: |"
  )
  for (const pace of [
    { times: 200, gap: 33 },
    { times: 20, gap: 12 }
  ]) {
    const pairs: Array<readonly [number, number]> = []
    const measure = (server: Server): Promise<number> => round(server, `of${pace.times}`, pace, 337)
    for (let i = 0; i < rounds; i++) pairs.push(await Promise.all([measure(plain), measure(ours)]))
    const [base, total] = [meanOf(pairs.map(([a]) => a)), meanOf(pairs.map(([, b]) => b))]
    const ratios = pairs.map(([a, b]) => b / a)
    const times = [base, total, total - base].map((millis) => `${millis.toFixed(0)} ms`).join(" | ")
    const range = `${Math.min(...ratios).toFixed(2)}-${Math.max(...ratios).toFixed(2)}`
    console.log(`| ${pace.times} tokens, ${pace.gap} ms apart | ${times} | ${(total / base).toFixed(2)} (${range}) |`)
  }
}
provider.closeAllConnections()
rmSync(folder, { recursive: true, maxRetries: 5 })
