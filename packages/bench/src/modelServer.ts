/**
 * A model behind the streaming chat completions API, on a loopback port. Fork this file: it sends its URL, and ends with its parent.
 * The prompt is the script of the first answer. Once the request has results of tools, the model answers with one word.
 */
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

export interface Script {
  /** The words of text before the first call. Each is one event. */
  readonly words: number
  /** For each call, the milliseconds that its tool waits. A call is four events. */
  readonly waits: ReadonlyArray<number>
  /** The milliseconds before each event. */
  readonly pause: number
}

interface Message {
  readonly role: string
  readonly content: string | ReadonlyArray<{ readonly text: string }>
}

const chunk = (delta: object, reason: string | null = null) => ({
  id: "answer",
  object: "chat.completion.chunk",
  created: 1,
  model: "scripted",
  choices: [{ index: 0, delta, finish_reason: reason }]
})

const callOf = (millis: number, index: number): ReadonlyArray<object> =>
  [
    { id: `call_${index}`, type: "function", function: { name: "read", arguments: "" } },
    ...['{"millis"', `:${millis}`, "}"].map((piece) => ({ function: { arguments: piece } }))
  ].map((part) => chunk({ tool_calls: [{ index, ...part }] }))

const scriptOf = (messages: ReadonlyArray<Message>): Script => {
  const { content, role } = messages.at(-1)!
  if (role === "tool") return { words: 1, waits: [], pause: 0 }
  return JSON.parse(typeof content === "string" ? content : content[0]!.text) as Script
}

const answer = async ({ pause, waits, words }: Script, send: (event: object) => void): Promise<void> => {
  const text = Array.from({ length: words }, (_, i) => chunk({ content: `word${i} ` }))
  const start = performance.now()
  for (const [i, event] of [...text, ...waits.flatMap(callOf)].entries()) {
    // late timers must not add up, and each event must arrive by itself
    if (pause > 0) await sleep(Math.max(1, start + (i + 1) * pause - performance.now()))
    send(event)
  }
  send(chunk({}, waits.length === 0 ? "stop" : "tool_calls"))
  send({ ...chunk({}), choices: [], usage: { prompt_tokens: 10, completion_tokens: words, total_tokens: 10 + words } })
}

const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  void json(request).then(async (body) => {
    response.writeHead(200, { "content-type": "text/event-stream" })
    const script = scriptOf((body as { readonly messages: ReadonlyArray<Message> }).messages)
    await answer(script, (event) => response.write(`data: ${JSON.stringify(event)}\n\n`))
    response.end("data: [DONE]\n\n")
  })
})
server.listen(0, "127.0.0.1", () => process.send!(`http://127.0.0.1:${(server.address() as AddressInfo).port}`))
process.on("disconnect", () => process.exit())
