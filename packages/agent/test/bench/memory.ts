/**
 * `npm run bench memory` measures the heap of a `Chat` service on an SQLite file, after a full collection, while its caches fill.
 */
import { Chat } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { LanguageModel, type Response } from "effect/ai"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const rounds = 8
const chatsPerRound = 600
const messagesPerChat = 5

const wordsOf = (count: number): string =>
  Array.from({ length: count }, () => Math.random().toString(36).slice(-5)).join(" ")
const finish = (reason: string) => ({ type: "finish", reason, usage: { inputTokens: {}, outputTokens: {} } })
const answer = () => [
  { type: "text-start", id: "t" },
  { type: "text-delta", id: "t", delta: wordsOf(100) },
  { type: "text-end", id: "t" },
  finish("stop")
]
const call = () => [{ type: "tool-call", id: crypto.randomUUID(), name: "search", params: {} }, finish("tool-calls")]

// `ScriptedModel` would keep every prompt
const model = Layer.effect(
  LanguageModel.LanguageModel,
  LanguageModel.make({
    generateText: () => Effect.never,
    streamText: ({ prompt }) => {
      const parts = prompt.content.at(-1)?.role === "tool" ? answer() : call()
      return Stream.fromIterable(parts as ReadonlyArray<Response.StreamPartEncoded>)
    }
  })
)
const Search = Tool.make("search", { contract: Contract.readOnly, handler: () => Effect.sync(() => wordsOf(200)) })

const converse = Effect.fnUntraced(function* (chat: Chat.Service) {
  const id = crypto.randomUUID()
  let after = 0
  for (let sent = 0; sent < messagesPerChat; sent++) {
    yield* chat.send(id, wordsOf(20))
    const events = yield* Stream.runCollect(
      Stream.takeUntil(chat.events(id, { after }), ({ _tag }) => _tag === "Ended")
    )
    after = events.at(-1)!.cursor
  }
})

const printMemory = (messages: number): void => {
  globalThis.gc!()
  const { heapUsed, rss } = process.memoryUsage()
  console.log(`${messages} messages: ${Math.round(heapUsed / 1e6)} MB of heap, ${Math.round(rss / 1e6)} MB resident`)
}

const folder = mkdtempSync(join(tmpdir(), "toolscope-memory-"))
await Effect.gen(function* () {
  const chat = yield* Chat.make({ tools: [Search], host: Chat.local(SqliteLog.make(join(folder, "chats.db"))) })
  printMemory(0)
  for (let round = 1; round <= rounds; round++) {
    yield* Effect.replicateEffect(converse(chat), chatsPerRound, { concurrency: 20, discard: true })
    printMemory(round * chatsPerRound * messagesPerChat)
  }
})
  .pipe(Effect.scoped, Effect.provide(model), Effect.runPromise)
  .finally(() => rmSync(folder, { recursive: true }))
