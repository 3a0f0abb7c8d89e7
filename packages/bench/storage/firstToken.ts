/**
 * `npm run bench firstToken`: how long a chat's first token takes with PostgreSQL 20 ms away, with `createChats` and with a
 * `streamText` route that loads the chat and saves each message.
 *
 * The two take turns, on chats that have had earlier messages. The model and the reads take a fixed time, because instant
 * ones would let writes merge. Round trips that run side by side count once.
 */
import { createChats } from "@toolscope/ai-sdk/chat"
import {
  convertToModelMessages,
  createUIMessageStreamResponse,
  isStepCount,
  streamText,
  tool,
  toUIMessageStream,
  type UIMessage
} from "ai"
import { MockLanguageModelV4 } from "ai/test"
import assert from "node:assert"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { makeClient } from "../../durable/test/client.ts"
import { startPostgresWith } from "../../durable/test/postgres.ts"
import { countTripsInARow, startNetwork } from "../../proof/outside/once/network.ts"

const roundTripMillis = 20
const modelMillis = 150
const readMillis = 30
const warmUpRounds = 4
const measuredRounds = 9

type Respond = (request: Request) => Promise<Response>
type Scenario = "an answer at once" | "three reads first"

/** When the model got each request of the current message. */
const requestTimes: Array<number> = []

const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 }
}

async function* streamAnswer(callsTools: boolean) {
  await sleep(modelMillis)
  if (callsTools) {
    for (let i = 0; i < 3; i++) {
      const id = crypto.randomUUID()
      yield { type: "tool-call", toolCallId: id, toolName: "read", input: JSON.stringify({ id }) } as const
    }
  } else {
    yield { type: "text-start", id: "t" } as const
    for (let i = 0; i < 5; i++) yield sleep(i === 0 ? 0 : 10, { type: "text-delta", id: "t", delta: "word " } as const)
    yield { type: "text-end", id: "t" } as const
  }
  yield {
    type: "finish",
    finishReason: { unified: callsTools ? "tool-calls" : "stop", raw: undefined },
    usage
  } as const
}

const model = new MockLanguageModelV4({
  doStream: async ({ prompt }) => {
    requestTimes.push(performance.now())
    const last = prompt.at(-1)!
    const callsTools = last.role === "user" && JSON.stringify(last.content).includes("three reads")
    return { stream: ReadableStream.from(streamAnswer(callsTools)) }
  }
})
const tools = { read: tool({ inputSchema: z.object({ id: z.string() }), execute: () => sleep(readMillis, "shipped") }) }

await using postgres = await startPostgresWith(["fsync=on"])
using network = await startNetwork(postgres.newDatabase(), roundTripMillis)
await using client = makeClient(network.url)
await client.query("CREATE TABLE messages (chat text, seq serial, body text, PRIMARY KEY (chat, seq))")

const plainRoute: Respond = async (request) => {
  const { id, message } = (await request.json()) as { id: string; message: UIMessage }
  const save = async (saved: UIMessage) => {
    await client.query("INSERT INTO messages (chat, body) VALUES ($1, $2)", [id, JSON.stringify(saved)])
  }
  const rows = await client.query<{ body: string }>("SELECT body FROM messages WHERE chat = $1 ORDER BY seq", [id])
  const all = [...rows.map(({ body }) => JSON.parse(body) as UIMessage), message]
  await save(message)
  const result = streamText({ model, tools, messages: await convertToModelMessages(all), stopWhen: isStepCount(5) })
  const onEnd = ({ responseMessage }: { responseMessage: UIMessage }) => save(responseMessage)
  return createUIMessageStreamResponse({
    stream: toUIMessageStream({ stream: result.stream, originalMessages: all, onEnd })
  })
}

const options = {
  model,
  tools,
  log: network.url,
  contracts: { read: "readOnly" },
  user: () => ({ id: "ada" })
} as const
const chats = await createChats(options)
const budgetedChats = await createChats({ ...options, serviceName: "Budgeted", session: { budget: { calls: 1_000 } } })
const contenders: Record<string, Respond> = {
  "`streamText`": plainRoute,
  "`createChats`": chats.fetch,
  "`createChats` with a budget": budgetedChats.fetch
}

const measureMessage = async (respond: Respond, chat: string, scenario: Scenario) => {
  // let the last message finish its writes
  await sleep(5 * roundTripMillis)
  requestTimes.length = 0
  const message = { id: crypto.randomUUID(), role: "user", parts: [{ type: "text", text: scenario }] }
  const init = { method: "POST", headers: { "content-type": "application/json" } }
  const sentAt = performance.now()
  const response = await respond(
    new Request("http://localhost/api/chat", { ...init, body: JSON.stringify({ id: chat, message }) })
  )
  let received = ""
  let firstTokenAt: number | undefined
  for await (const text of response.body!.pipeThrough(new TextDecoderStream())) {
    received += text
    if (received.includes("text-delta")) firstTokenAt ??= performance.now()
  }
  assert.strictEqual(received.match(/word /g)?.length, 5, received)
  assert.strictEqual(requestTimes.length, scenario === "three reads first" ? 2 : 1)
  const tripsBeforeModel = network.trips.filter(({ end, start }) => start >= sentAt && end <= requestTimes[0]!)
  return { millis: firstTokenAt! - sentAt, trips: countTripsInARow(tripsBeforeModel) }
}

const median = (values: ReadonlyArray<number>): number => values.toSorted((a, b) => a - b)[values.length >> 1]!

console.log("| message | way | round trips before the model | ms to the first token | ratio |")
console.log("| --- | --- | ---: | ---: | ---: |")
for (const scenario of ["an answer at once", "three reads first"] as const) {
  const rounds: Array<Array<Awaited<ReturnType<typeof measureMessage>>>> = []
  for (let round = 0; round < warmUpRounds + measuredRounds; round++) {
    const samples = []
    for (const [i, respond] of Object.values(contenders).entries())
      samples.push(await measureMessage(respond, `${scenario} ${i}`, scenario))
    if (round >= warmUpRounds) rounds.push(samples)
  }
  for (const [i, name] of Object.keys(contenders).entries()) {
    const ratios = rounds.map((samples) => samples[i]!.millis / samples[0]!.millis)
    const range = `${Math.min(...ratios).toFixed(2)}-${Math.max(...ratios).toFixed(2)}`
    const trips = median(rounds.map((samples) => samples[i]!.trips))
    const millis = median(rounds.map((samples) => samples[i]!.millis)).toFixed(0)
    console.log(`| ${scenario} | ${name} | ${trips} | ${millis} | ${median(ratios).toFixed(2)} (${range}) |`)
  }
}
await Promise.all([chats.close(), budgetedChats.close()])
