/**
 * A process for `smallHeap.test.ts`. Prints the heap that one chat takes, in multiples of its results: when it is idle,
 * and while its next reply is open.
 */
import { createChats } from "@toolscope/ai-sdk/chat"
import { jsonSchema, type LanguageModel, type ModelMessage, tool } from "ai"
import { randomBytes, randomUUID } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"

const resultLength = 1_000_000
const resultCount = 8

const readLiveBytes = async (): Promise<number> => {
  await sleep(200)
  globalThis.gc!()
  return process.memoryUsage().heapUsed
}

let openBytes = 0

async function* respond(prompt: ReadonlyArray<ModelMessage>): AsyncGenerator<object> {
  const last = prompt.at(-1)!
  const command = last.role === "user" ? JSON.stringify(last.content) : ""
  if (command.includes("Measure")) openBytes = await readLiveBytes()
  const isCall = command.includes("Read")
  if (isCall) yield { type: "tool-call", toolCallId: randomUUID(), toolName: "read", input: "{}" }
  const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
  if (!isCall) yield* ["start", "delta", "end"].map((phase) => ({ type: `text-${phase}`, id: "t", delta: "Done." }))
  yield { type: "finish", finishReason: { unified: isCall ? "tool-calls" : "stop" }, usage }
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

let length = 400
const read = tool({
  inputSchema: jsonSchema({ type: "object" }),
  execute: async () => randomBytes(length * 0.75).toString("base64url")
})
const chats = await createChats({
  model,
  tools: { read },
  contracts: { read: "readOnly" },
  log: ":memory:",
  user: () => ({ id: "ada" })
})

const send = async (id: string, text: string): Promise<void> => {
  const body = JSON.stringify({ id, message: { id: randomUUID(), role: "user", parts: [{ type: "text", text }] } })
  const headers = { "content-type": "application/json" }
  const response = await chats.fetch(new Request("http://localhost/api/chat", { method: "POST", headers, body }))
  if (!(await response.text()).includes("Done.")) throw new Error(`"${text}" got no answer`)
}

const converse = async (id: string): Promise<void> => {
  for (let sent = 0; sent < resultCount; sent++) await send(id, "Read")
}
// A small chat loads the code first. After the large one, it also replaces whatever still points to the last reply.
await converse("small")
const startBytes = await readLiveBytes()
length = resultLength
await converse("large")
await send("small", "Thanks")
const idleBytes = await readLiveBytes()
await send("large", "Measure")
await chats.close()

const toCopies = (bytes: number): number => (bytes - startBytes) / (resultCount * resultLength)
console.log(JSON.stringify({ idle: toCopies(idleBytes), open: toCopies(openBytes) }))
