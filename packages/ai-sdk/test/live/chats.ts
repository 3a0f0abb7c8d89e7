/**
 * Chats with a scripted model, and the published clients in front of them.
 */
import { HttpAgent } from "@ag-ui/client"
import { Chat, type UIMessage } from "@ai-sdk/react"
import { type Chats, type ChatsOptions, createChats } from "@toolscope/ai-sdk/chat"
import {
  DefaultChatTransport,
  lastAssistantMessageIsCompleteWithApprovalResponses,
  lastAssistantMessageIsCompleteWithToolCalls,
  tool
} from "ai"
import { MockLanguageModelV4 } from "ai/test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { onTestFinished, vi } from "vitest"
import * as z from "zod"

/** Text, a call, reasoning, a pause in the stream, or its failure. */
export type Piece = string | { call: string; input?: object } | { think: string } | Promise<unknown> | Error

export type Messages = Array<UIMessage>
export type Init = Partial<ConstructorParameters<typeof Chat<UIMessage>>[0]>
export type Client = Chat<UIMessage>

const usage = { inputTokens: { total: 10 }, outputTokens: { total: 5 } }
let calls = 0

async function* partsOf(pieces: ReadonlyArray<Piece>) {
  yield { type: "text-start", id: "t" }
  for (const piece of pieces) {
    if (typeof piece === "string") yield { type: "text-delta", id: "t", delta: piece }
    else if (piece instanceof Promise) await piece
    else if (piece instanceof Error) throw piece
    else if ("think" in piece)
      yield* ["start", "delta", "end"].map((step) => ({ type: `reasoning-${step}`, id: "r", delta: piece.think }))
    else {
      const [id, input] = [`call${++calls}`, JSON.stringify(piece.input ?? {})]
      yield { type: "tool-input-start", id, toolName: piece.call }
      yield { type: "tool-input-delta", id, delta: input }
      yield { type: "tool-input-end", id }
      yield { type: "tool-call", toolCallId: id, toolName: piece.call, input }
    }
  }
  yield { type: "text-end", id: "t" }
  const hasCalls = pieces.some((piece) => typeof piece === "object" && "call" in piece)
  yield { type: "finish", finishReason: { unified: hasCalls ? "tool-calls" : "stop" }, usage }
}

/** Gives these answers in order, and then says "Done.". */
export const scripted = (answers: ReadonlyArray<ReadonlyArray<Piece>>) => {
  const rest = [...answers]
  return new MockLanguageModelV4({
    doStream: async () => ({ stream: ReadableStream.from(partsOf(rest.shift() ?? ["Done."])) as never })
  })
}

export const fileOfLog = (): string => {
  const folder = mkdtempSync(join(tmpdir(), "chats-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, "chats.db")
}

export const gate = () => {
  const { promise, resolve } = Promise.withResolvers<void>()
  return Object.assign(promise, { open: resolve })
}

export const asking = (needsApproval: any = true) => ({ needsApproval })

export const payInto = (paid: Array<number>, needsApproval: any = true) =>
  tool({
    inputSchema: z.object({ euros: z.number() }),
    ...asking(needsApproval),
    execute: ({ euros }) => (paid.push(euros), `paid ${euros}`)
  })

export const until = (check: () => unknown) =>
  vi.waitFor(async () => ((await check()) ? undefined : Promise.reject(new Error(`never: ${String(check)}`))), {
    timeout: 30_000,
    interval: 10
  })

export const open = async (answers: ReadonlyArray<ReadonlyArray<Piece>>, options: Partial<ChatsOptions> = {}) => {
  const model = scripted(answers)
  const user: ChatsOptions["user"] = ({ headers }) =>
    headers.has("user") ? { id: headers.get("user")!, context: { plan: "gold" } } : undefined
  const chats = await createChats({ model, log: ":memory:", user, drain: "2 seconds", ...options })
  onTestFinished(chats.close)
  return { chats, model, read: () => JSON.stringify(model.doStreamCalls.at(-1)!.prompt), ...clientsOf(chats.fetch) }
}

export const clientsOf = (serve: Chats["fetch"], origin = "http://localhost") => {
  const api = `${origin}/api/chat`
  /** The bodies of all posts. */
  const posts: Array<any> = []
  const fetch = async (url: string | URL | Request, init?: RequestInit) => {
    if (typeof init?.body === "string") posts.push(JSON.parse(init.body))
    return serve(new Request(url, init))
  }
  const get = (path: string, user = "ada") => serve(new Request(api + path, { headers: { user } }))
  const post = (path: string, body: unknown, user = "ada") =>
    serve(
      new Request(api + path, {
        method: "POST",
        headers: { user, "content-type": "application/json" },
        body: JSON.stringify(body)
      })
    )
  const history = async (): Promise<Messages> => (await (await get("/7/messages")).json()) as Messages
  const useChat = (init: Init = {}, user = "ada"): Client =>
    new Chat<UIMessage>({
      id: "7",
      transport: new DefaultChatTransport({ api, fetch, headers: { user } }),
      sendAutomaticallyWhen: (chat) =>
        lastAssistantMessageIsCompleteWithApprovalResponses(chat) || lastAssistantMessageIsCompleteWithToolCalls(chat),
      ...init
    })
  const agUi = (initialMessages: Array<any> = [], user = "ada") =>
    new HttpAgent({ url: `${api}/ag-ui`, threadId: "7", headers: { user }, fetch, initialMessages })
  return { agUi, get, history, post, posts, useChat }
}

/** One line for each part that a person sees. */
export const linesOf = (messages: ReadonlyArray<UIMessage>): ReadonlyArray<string> =>
  messages.flatMap(({ parts, role }) =>
    parts.flatMap((part: any) => {
      if (part.type === "step-start") return []
      if (part.type === "text") return [`${role}: ${part.text}`]
      if (!part.type.startsWith("tool-")) return [`${part.type}: ${part.text ?? part.filename ?? part.data.outcome}`]
      const outcome = part.state === "output-error" ? part.toolMetadata.outcome : JSON.stringify(part.output)
      return [[part.type, part.state, outcome].filter(Boolean).join(" ")]
    })
  )

export const partsIn = (chat: { messages: Array<UIMessage> }, tool: string): Array<any> =>
  chat.messages.flatMap(({ parts }) => parts.filter(({ type }) => type === `tool-${tool}`))
