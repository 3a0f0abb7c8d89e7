/** The limits of a chat, tried on one server that must go on answering. */
import { createChats } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import assert from "node:assert"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import * as z from "zod"
import { emptyObjects, megabyte, megabytes, nested, postJson, readWithStatus, type Trials } from "./inputs.ts"

const api = "http://localhost/api/chat"
const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }

function* endless(delta: string): Generator<object> {
  yield { type: "tool-input-start", id: "c", toolName: "large" }
  for (;;) yield { type: "tool-input-delta", id: "c", delta }
}

const callOf = (toolName: string, input: string): ReadonlyArray<object> => [
  { type: "tool-call", toolCallId: "c", toolName, input },
  { type: "finish", finishReason: { unified: "tool-calls" }, usage }
]

const responses: Readonly<Record<string, () => Iterable<object>>> = {
  "long pieces": () => endless(megabyte.toString()),
  "short pieces": () => endless(""),
  "deep call": () => callOf("large", `{"list":${nested(200)}}`),
  "large result": () => callOf("large", '{"megabytes":45}'),
  "long result": () => callOf("large", '{"megabytes":1}')
}

/** Responds as the user's text says. Repeats a result, so that the reply shows what the model has read. */
const model = new MockLanguageModelV4({
  doStream: async ({ prompt }) => {
    const last = JSON.stringify(prompt.at(-1)!.content, (key, value: unknown) => (key === "data" ? undefined : value))
    const respond = Object.entries(responses).find(([name]) => last.includes(`"text":"${name}"`))?.[1]
    const parts = respond?.() ?? [
      { type: "text-start", id: "t" },
      { type: "text-delta", id: "t", delta: `Read ${last.length} characters: ${last.slice(0, 500)}` },
      { type: "text-end", id: "t" },
      { type: "finish", finishReason: { unified: "stop" }, usage }
    ]
    return { stream: ReadableStream.from(parts) as ReadableStream<never> }
  }
})

// The mock would keep every prompt, with its files.
model.doStreamCalls.push = () => 0

const large = tool({
  inputSchema: z.object({ megabytes: z.number() }),
  execute: ({ megabytes }) => `Ответ ${"x".repeat(megabytes * 1e6)}`
})

const log = `${mkdtempSync(`${tmpdir()}/limits-`)}/chats.db`
const startServer = () => createChats({ log, model, tools: { large }, user: () => ({ id: "ada" }), showErrors: true })

let server = await startServer()
let chatCount = 0
let messageCount = 0

type Parts = ReadonlyArray<Buffer | string>

const sendToChat = (chat: string, status: number, parts: Parts, headers?: object): Promise<string> => {
  const start = `{"id":"${chat}","message":{"id":"m${++messageCount}","role":"user","parts":[`
  return readWithStatus(status, server.fetch(postJson(api, [start, ...parts, "]}}"], headers)))
}

const send = (status: number, parts: Parts, headers?: object): Promise<string> =>
  sendToChat(`chat-${++chatCount}`, status, parts, headers)

const text = (...chunks: ReadonlyArray<Buffer | string>) => ['{"type":"text","text":"', ...chunks, '"}']
const file = (base64Megabytes: number) => [
  '{"type":"file","mediaType":"application/pdf","url":"data:application/pdf;base64,',
  ...megabytes(base64Megabytes),
  '"},'
]

export const say = (words: string): Promise<string> => send(200, text(words))

const sendAgUiState = (state: string): Promise<string> => {
  const input = `{"threadId":"t","runId":"r","messages":[{"id":"m","role":"user","content":"Hello"}],"tools":[],"context":[],"state":${state}}`
  return readWithStatus(400, server.fetch(postJson(`${api}/ag-ui`, [input])))
}

/** The heap holds one of these scans, and not two. */
export const sendTwoScans = (): Promise<ReadonlyArray<string>> =>
  Promise.all([1, 2].map(() => send(200, [...file(60), ...text("What is this?")])))

/** Each of these scans is below the limit of a message, but one chat cannot hold both. */
const sendTwoScansToOneChat = async (): Promise<void> => {
  const scan = [...file(61), ...text("What is this?")]
  assert.match(await sendToChat("two-scans", 200, scan), /Read \d+ characters/)
  assert.match(await sendToChat("two-scans", 413, scan), /start a new chat/)
}

/** A chat holds three scans of 23 MB. A restarted server refuses the fourth, and still answers in that chat. */
const sendFourScans = async (): Promise<string> => {
  const scan = [...file(31), ...text("What is this?")]
  for (let i = 0; i < 3; i++) assert.match(await sendToChat("scans", 200, scan), /Read \d+ characters/)
  await server.close()
  server = await startServer()
  const refusal = await sendToChat("scans", 413, scan)
  assert.match(refusal, /start a new chat/)
  assert.match(await sendToChat("scans", 200, text("Compare them")), /Read \d+ characters/)
  return refusal
}

export const chatTrials: Trials = {
  "a request to a chat": [
    () => send(413, text("Hello"), { "content-length": "200000000" }),
    () => send(413, [emptyObjects(1_100_000)]),
    () => sendAgUiState(nested(100_000)),
    () => send(413, text("Ошибка: ", ...megabytes(100)))
  ],
  "a chat's message": [
    () => send(413, text(...megabytes(5))),
    () => send(413, [...file(68), ...text("What is this?")]),
    () => send(413, [...file(60), ...text("Что это?")])
  ],
  "the sum of a chat's large messages and files": [() => sendTwoScansToOneChat().then(sendFourScans)],
  "an answer to a chat's question": [
    () => server.answer("chat-1", "q", "x".repeat(11e6)).then(() => "accepted", String)
  ],
  "a model's response": [() => say("long pieces"), () => say("short pieces"), () => say("deep call")],
  "a tool's result in a chat": [() => say("large result")],
  "what a model reads of a result": [() => say("long result")]
}
