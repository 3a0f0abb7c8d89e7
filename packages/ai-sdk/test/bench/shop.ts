/**
 * A small application for the tests and the benchmark of a chat's storage. Each message is the script of its answer.
 */
import { type ChatsOptions, createChats } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import type { MockLanguageModelV4 } from "ai/test"
import { StatementSync } from "node:sqlite"
import { ReadableStream } from "node:stream/web"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"

export interface Script {
  /** The parameter of the calls. Default: a new number for each. */
  readonly order?: number
  readonly calls?: ReadonlyArray<"pay" | "read">
  /** The answer is `word`, `times` times, with `gap` milliseconds before each. */
  readonly word?: string
  readonly times?: number
  readonly gap?: number
}

type Prompt = Parameters<MockLanguageModelV4["doStream"]>[0]["prompt"]

let orders = 100_000

async function* answer(prompt: Prompt): AsyncGenerator<object> {
  const [said] = prompt.findLast(({ role }) => role === "user")!.content as ReadonlyArray<{ text: string }>
  const { calls = [], gap = 0, order, times = 1, word = "Done." } = JSON.parse(said!.text) as Script
  const finish = (unified: string) => ({
    type: "finish",
    finishReason: { unified },
    usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
  })
  if (calls.length > 0 && prompt.at(-1)!.role === "user") {
    for (const toolName of calls)
      yield {
        type: "tool-call",
        toolCallId: crypto.randomUUID(),
        toolName,
        input: JSON.stringify({ order: order ?? ++orders })
      }
    return yield finish("tool-calls")
  }
  yield { type: "text-start", id: "t" }
  for (let i = 1, start = performance.now(); i <= times; i++) {
    if (gap > 0) await sleep(Math.max(0, start + i * gap - performance.now()))
    yield { type: "text-delta", id: "t", delta: word }
  }
  yield* [{ type: "text-end", id: "t" }, finish("stop")]
}

/** The mock of the AI SDK would keep every prompt. */
export const model = {
  specificationVersion: "v4",
  provider: "mock",
  modelId: "mock",
  supportedUrls: {},
  doStream: async ({ prompt }: { readonly prompt: Prompt }) => ({ stream: ReadableStream.from(answer(prompt)) })
} as unknown as MockLanguageModelV4

const inputSchema = z.object({ order: z.number() })

export const toolsOf = (ledger: Array<number>) => ({
  read: tool({ inputSchema, execute: async ({ order }) => ({ order, note: "A parcel. ".repeat(20) }) }),
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- existing tools still use it
  pay: tool({ inputSchema, needsApproval: true, execute: async ({ order }) => ledger.push(order) })
})

export const openShop = (
  options: Pick<ChatsOptions, "log"> & Partial<Pick<ChatsOptions, "drain" | "instructions" | "maxBytes" | "user">>,
  ledger: Array<number> = []
) =>
  createChats({
    model,
    tools: toolsOf(ledger),
    contracts: { read: "readOnly" },
    user: () => ({ id: "ada" }),
    ...options
  })

export interface App {
  readonly fetch: (request: Request) => Promise<Response>
}

export interface Answer {
  /** The text and the errors that the page shows. */
  readonly text: string
  readonly chunks: ReadonlyArray<Readonly<Record<string, string>>>
}

const post = async (app: App, id: string, message: object): Promise<Answer> => {
  const init = {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ id, message })
  }
  const response = await app.fetch(new Request("http://localhost/api/chat", init))
  const body = await response.text()
  if (!response.ok) return { text: `${response.status}: ${body}`, chunks: [] }
  const chunks = Array.from(
    body.matchAll(/^data: (\{.*)$/gm),
    ([, json]) => JSON.parse(json!) as Record<string, string>
  )
  return { text: chunks.map(({ delta, errorText }) => delta ?? errorText ?? "").join(""), chunks }
}

export const say = (
  app: App,
  id: string,
  script: Script = {},
  messageId: string = crypto.randomUUID()
): Promise<Answer> =>
  post(app, id, { id: messageId, role: "user", parts: [{ type: "text", text: JSON.stringify(script) }] })

export const approvalIn = ({ chunks }: Answer): string => chunks.find((chunk) => "approvalId" in chunk)!["approvalId"]!

export const approve = (app: App, id: string, asked: Answer): Promise<Answer> => {
  const part = { type: "tool-pay", state: "approval-responded", approval: { id: approvalIn(asked), approved: true } }
  return post(app, id, { id: asked.chunks[0]!["messageId"], role: "assistant", parts: [part] })
}

export const historyOf = async (app: App, id: string): Promise<string> =>
  (await app.fetch(new Request(`http://localhost/api/chat/${id}/messages`))).text()

export interface Sent {
  readonly sql: string
  readonly params: ReadonlyArray<unknown>
  readonly rows: ReadonlyArray<unknown>
}

/** The statements that go through `node:sqlite` while `work` runs. */
export const statementsOf = async (
  work: (sent: ReadonlyArray<Sent>) => Promise<unknown>
): Promise<ReadonlyArray<Sent>> => {
  const sent: Array<Sent> = []
  const methods = StatementSync.prototype as unknown as Record<string, (...params: Array<unknown>) => unknown>
  const originals = { all: methods["all"]!, run: methods["run"]! }
  for (const [name, method] of Object.entries(originals))
    methods[name] = function (this: StatementSync, ...params) {
      const result = method.apply(this, params)
      sent.push({ sql: this.sourceSQL, params, rows: Array.isArray(result) ? result : [] })
      return result
    }
  await work(sent).finally(() => Object.assign(methods, originals))
  return sent
}
