/**
 * `npm run bench container` measures the memory of a `createChats` server on an SQLite file, with the heap that Node takes
 * in a container of 512 MB. Each case runs in a process of its own, which gets the replies at once and the length of a result.
 */
import { createChats } from "@toolscope/ai-sdk/chat"
import { jsonSchema, type LanguageModel, type ModelMessage, tool } from "ai"
import { execFileSync } from "node:child_process"
import { randomBytes, randomUUID } from "node:crypto"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

const containerFlags = ["--max-old-space-size=256", "--max-semi-space-size=1"]
const chatCount = 200
const messagesPerChat = 5
const modelMillis = 300

/** The dash makes V8 store two bytes for each character. */
const makeText = (length: number): string => `—${randomBytes(length * 0.75).toString("base64url")}`

const makeFinish = (unified: string): object => ({
  type: "finish",
  finishReason: { unified },
  usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
})

async function* respond(prompt: ReadonlyArray<ModelMessage>): AsyncGenerator<object> {
  await sleep(modelMillis)
  if (prompt.at(-1)?.role === "user") {
    yield { type: "tool-call", toolCallId: randomUUID(), toolName: "search", input: "{}" }
    return yield makeFinish("tool-calls")
  }
  yield { type: "text-start", id: "t" }
  yield { type: "text-delta", id: "t", delta: makeText(600) }
  yield { type: "text-end", id: "t" }
  yield makeFinish("stop")
}

const model = {
  specificationVersion: "v4",
  provider: "mock",
  modelId: "mock",
  supportedUrls: {},
  doStream: async ({ prompt }: { readonly prompt: ReadonlyArray<ModelMessage> }) => ({
    stream: ReadableStream.from(respond(prompt))
  })
} as unknown as Extract<LanguageModel, { specificationVersion: "v4" }>

const measure = async (atOnce: number, resultLength: number, folder: string): Promise<void> => {
  const search = tool({ inputSchema: jsonSchema({ type: "object" }), execute: async () => makeText(resultLength) })
  const chats = await createChats({
    model,
    tools: { search },
    contracts: { search: "readOnly" },
    log: join(folder, "chats.db"),
    user: () => ({ id: "ada" })
  })
  const send = async (id: string): Promise<void> => {
    const message = { id: randomUUID(), role: "user", parts: [{ type: "text", text: makeText(120) }] }
    const request = new Request("http://localhost/api/chat", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ id, message })
    })
    const answer = await (await chats.fetch(request)).text()
    if (!answer.includes("text-delta")) throw new Error(`a message got no answer: ${answer.slice(-300)}`)
  }
  let begunChats = 0
  const converse = async (): Promise<void> => {
    while (begunChats++ < chatCount) {
      const id = randomUUID()
      for (let sent = 0; sent < messagesPerChat; sent++) await send(id)
    }
  }
  await Promise.all(Array.from({ length: atOnce }, converse))
  await chats.close()
  const peakMegabytes = Math.round(process.resourceUsage().maxRSS / 1_024)
  console.log(`${atOnce} replies at once, results of ${resultLength} characters: at most ${peakMegabytes} MB resident`)
}

const [atOnce, resultLength] = process.argv.slice(2).map(Number)
if (atOnce === undefined || resultLength === undefined) {
  for (const replies of ["20", "200"])
    for (const length of ["1200", "24000"])
      execFileSync(process.execPath, [...containerFlags, import.meta.filename, replies, length], { stdio: "inherit" })
} else {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-container-"))
  await measure(atOnce, resultLength, folder).finally(() => rmSync(folder, { recursive: true }))
}
