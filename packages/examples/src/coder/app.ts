/**
 * A coding agent for the terminal. You can type while it works, and a restart continues the conversation.
 */
import { Chat } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import { openScreen, type Screen } from "./screen.ts"
import { toolsIn } from "./tools.ts"

const converse = Effect.fnUntraced(function* (id: string, screen: Screen, greeting: string) {
  const chat = yield* Chat.Chat
  const history = yield* chat.history(id)
  screen.print(history.map(screen.render).join("") + greeting)
  const events = Stream.filter(chat.events(id, { after: history.at(-1)?.cursor }), (event) => !screen.isEchoed(event))
  yield* Effect.forkScoped(Stream.runForEach(events, (event) => Effect.sync(() => screen.print(screen.render(event)))))
  screen.onInterrupt(() => Effect.runFork(Effect.ignore(chat.stop(id), { log: true })))

  const hear = (line: string): Effect.Effect<unknown, unknown> => {
    const [shown, ...queued] = screen.questions.keys()
    if (shown !== undefined && /^y(es)?$/i.test(line)) return chat.answer(id, shown, true)
    if (shown !== undefined && /^no?$/i.test(line)) {
      // the commands behind a denied one never start, so nobody is asked about them
      for (const question of queued) screen.questions.delete(question)
      const skip = (question: string) => chat.deny(id, question, { reason: "the command before it was denied" })
      return Effect.andThen(Effect.forEach(queued, skip), chat.deny(id, shown))
    }
    return line === "" ? Effect.void : chat.send(id, line)
  }
  const lines = Stream.fromAsyncIterable(screen.lines, String)
  yield* Stream.runForEach(lines, (line) => Effect.ignore(hear(line.trim()), { log: true }))
})

/** `log` is an SQLite file. Give each folder its own, because a start continues every unfinished chat of the log. */
export const coder = Effect.fnUntraced(function* (folder: string, log: string) {
  const greeting = `Working in ${folder}\nThe conversation is kept in ${log}
Type a task, also while the agent works. Ctrl-C stops it and spares its servers. Ctrl-D ends both.\n`
  const instructions = `You are a coding agent in ${folder}. Run the tests before and after a change.`
  const screen = yield* Effect.acquireRelease(Effect.sync(openScreen), ({ input }) => Effect.sync(() => input.close()))
  const logger = Logger.layer([Logger.make(({ message }) => screen.print(`! ${String(message)}\n`))])
  const tools = yield* toolsIn(folder)
  const chats = Chat.layer({ host: Chat.local(SqliteLog.make(log)), instructions, tools, asyncAfter: "10 seconds" })
  const id = encodeURIComponent(folder).slice(-200)
  yield* Effect.provide(Effect.scoped(converse(id, screen, greeting)), Layer.provideMerge(chats, logger))
}, Effect.scoped)
