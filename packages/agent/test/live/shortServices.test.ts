/**
 * A script or a function may open a service for one message, and close it as soon as the reply has ended.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { brief, until } from "./chats.ts"

it.live("a shutdown right after a reply is no try without progress", () =>
  Effect.gen(function* () {
    const host = Chat.local(Effect.succeed(yield* SqliteLog.make(":memory:")))
    const all: Array<Chat.Event> = []
    const logged: Array<unknown> = []
    const logger = Logger.layer([Logger.make(({ message }) => logged.push(message))])
    for (let i = 0; i < 15; i++)
      yield* Effect.gen(function* () {
        const chat = yield* Effect.provide(Chat.make({ host, tools: [] }), ScriptedModel.layer(["Yes."]))
        yield* chat.send("c", `${i}`)
        const reply = yield* until(chat, "Ended", all)
        assert.deepStrictEqual(brief(reply), [`Message ${i}`, "Text Yes.", "Ended Answered"])
        all.push(...reply)
      }).pipe(Effect.scoped, Effect.provide(logger))
    assert.deepStrictEqual(logged, [])
  })
)
