/**
 * A coding agent for the terminal. You can type while it works. Ctrl-C stops it and spares its servers; Ctrl-D ends both.
 */
import { Chat } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { createInterface } from "node:readline"
import { stripVTControlCharacters } from "node:util"
import { toolsIn } from "./tools.ts"

const textOf = (event: Chat.Event): string => {
  if (event._tag === "Message") return `\nyou: ${event.text}\n`
  if (event._tag === "Text") return event.delta
  if (event._tag === "Called") return `\n* ${event.tool} ${JSON.stringify(event.params)}\n`
  if (event._tag === "Progress") return event.output ?? ""
  if (event._tag === "Asked") return `Allow ${event.tool} ${JSON.stringify(event.params)}? (y/n)\n`
  if (event._tag === "Result" && event.isFailure) return `! ${event.tool}: ${String(Object(event.result).message)}\n`
  return event._tag === "Ended" ? `\n[${event.why ?? event.end}]\n` : ""
}

const converse = Effect.fnUntraced(function* (id: string) {
  const chat = yield* Chat.Chat
  const open = new Set<string>()
  const show = (event: Chat.Event): void => {
    if (event._tag === "Asked") open.add(event.question)
    if (event._tag === "Closed") open.delete(event.question)
    process.stdout.write(stripVTControlCharacters(textOf(event)))
  }
  // the events begin with the stored ones, so a restart shows the conversation and its open approval again
  yield* Effect.forkScoped(Stream.runForEach(chat.events(id), (event) => Effect.sync(() => show(event))))

  const lines = createInterface({ input: process.stdin, output: process.stdout })
  const stop = (): void => void Effect.runFork(Effect.ignore(chat.stop(id), { log: true }))
  lines.on("SIGINT", stop)
  process.on("SIGINT", stop)

  const hear = (line: string): Effect.Effect<unknown, unknown> => {
    const [question] = open
    if (question !== undefined && line === "y") return chat.answer(id, question, true)
    if (question !== undefined && line === "n") return chat.deny(id, question)
    return line.trim() === "" ? Effect.void : chat.send(id, line)
  }
  yield* Stream.runForEach(Stream.fromAsyncIterable(lines, String), (line) => Effect.ignore(hear(line), { log: true }))
})

/** `log` is an SQLite file, which keeps one conversation for each folder. */
export const coder = (folder: string, log: string) => {
  const instructions = "You are a coding agent. Run the tests before and after a change."
  const chats = Effect.map(toolsIn(folder), (tools) =>
    Chat.layer({ host: Chat.local(SqliteLog.make(log)), instructions, tools, asyncAfter: "2 seconds" })
  )
  return converse(encodeURIComponent(folder).slice(-200)).pipe(Effect.scoped, Effect.provide(Layer.unwrap(chats)))
}
