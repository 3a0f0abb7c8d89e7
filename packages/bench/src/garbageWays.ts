/**
 * The runs whose garbage `garbage.ts` measures. Their model answers at once, in this process.
 */
import { Agent, AiSdkModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { createChats } from "@toolscope/ai-sdk/chat"
import { type Log, Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { generateText, type LanguageModel, tool } from "ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { setImmediate as nextTurn } from "node:timers/promises"
import * as z from "zod"

interface Player {
  readonly runs: number
  readonly play: (runs: number) => Promise<unknown>
}

type Model = Extract<LanguageModel, { readonly specificationVersion: "v4" }>
type Answer = Awaited<ReturnType<Model["doGenerate"]>>
type Part = Awaited<ReturnType<Model["doStream"]>>["stream"] extends ReadableStream<infer A> ? A : never

const endOf = (unified: "stop" | "tool-calls"): Pick<Answer, "finishReason" | "usage"> => ({
  finishReason: { unified, raw: unified },
  usage: {
    inputTokens: { total: 500, noCache: 500, cacheRead: 0, cacheWrite: 0 },
    outputTokens: { total: 10, text: 10, reasoning: 0 }
  }
})

const makeCall = () => ({ type: "tool-call", toolCallId: crypto.randomUUID(), toolName: "read", input: "{}" }) as const

const text: ReadonlyArray<Part> = [
  { type: "text-start", id: "t" },
  { type: "text-delta", id: "t", delta: "A summary." },
  { type: "text-end", id: "t" },
  { type: "finish", ...endOf("stop") }
]

/** If it has a tool, it calls that once for each message. */
const model: Model = {
  specificationVersion: "v4",
  provider: "mock",
  modelId: "mock",
  supportedUrls: {},
  doGenerate: () => nextTurn({ content: [makeCall()], warnings: [], ...endOf("tool-calls") }),
  doStream: ({ prompt, tools = [] }) => {
    const mustCall = tools.length > 0 && prompt.at(-1)!.role === "user"
    const parts: ReadonlyArray<Part> = mustCall ? [makeCall(), { type: "finish", ...endOf("tool-calls") }] : text
    return nextTurn({ stream: ReadableStream.from(parts) })
  }
}

const tools = { read: tool({ inputSchema: z.object({}), execute: () => "A parcel." }) }
const contracts = { read: "readOnly" } as const
const makeDocument = (): string => `${crypto.randomUUID()} ${"Some words of text. ".repeat(100)}`

type Work = Effect.Effect<unknown, unknown, Layer.Success<ReturnType<typeof AiSdkModel.layer>> | Log.Current>

const inBatch =
  (each: (work: Work) => Work, around: (batch: Work) => Work = (batch) => batch) =>
  (file: string): Player => {
    const runtime = ManagedRuntime.make(Layer.merge(AiSdkModel.layer(model), SqliteLog.layer(file)))
    const Reader = Agent.make("reader", { instructions: "Summarise the document." })
    const one = (): Work => each(Reader.run(makeDocument()))
    const batch = (length: number): Work =>
      Effect.forEach(Array.from({ length }), one, { concurrency: 8, discard: true })
    return { runs: 1_000, play: (runs) => runtime.runPromise(around(batch(runs))) }
  }

const asJob = (work: Work): Work => Session.resumable(work, crypto.randomUUID())

const inTurn = (runs: number, once: (number: number) => Promise<unknown>): Player => ({
  runs,
  play: async (runs) => {
    for (let number = 0; number < runs; number++) await once(number)
  }
})

const adapter = (): Player =>
  inTurn(1_000, async () => {
    await using scope = await toolscope(tools, { contracts })
    await generateText({ model, tools: scope.tools, prompt: makeDocument() })
  })

/** Each chat gets five messages. What the service keeps of them in its caches counts too. */
const chat = async (file: string): Promise<Player> => {
  const chats = await createChats({ model, tools, contracts, log: file, user: () => ({ id: "ada" }) })
  let id = ""
  return inTurn(200, async (number) => {
    if (number % 5 === 0) id = crypto.randomUUID()
    const message = { id: crypto.randomUUID(), role: "user", parts: [{ type: "text", text: "Where is my order?" }] }
    const request = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ id, message })
    }
    const answer = await (await chats.fetch(new Request("http://localhost/api/chat", request))).text()
    if (!answer.includes("A summary.")) throw new Error(`the chat has answered ${answer}`)
  })
}

export const ways = {
  job: inBatch(asJob),
  limitedJob: inBatch(asJob, Agent.withLimits({ budget: { costs: { tokens: 1e9 } }, modelConcurrency: 8 })),
  agent: inBatch((work) => work),
  adapter,
  chat
} satisfies Record<string, (file: string) => Player | Promise<Player>>

export type Way = keyof typeof ways
