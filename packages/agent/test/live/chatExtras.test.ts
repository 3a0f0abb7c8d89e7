import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { host, until } from "./chats.ts"

it.live("ends an answer with the value of its output", () =>
  Effect.gen(function* () {
    const chat = yield* Chat.make({ host, tools: [], output: Schema.Struct({ n: Schema.Int }) })
    yield* chat.send("c", "Count")
    assert.deepInclude<object>((yield* until(chat, "Ended")).at(-1)!, { end: "Answered", value: { n: 4 } })
  }).pipe(Effect.provide(ScriptedModel.layer(["four", '{"n":4}'])))
)

it.live("gives a chat without an owner exactly one", () =>
  Effect.gen(function* () {
    const chat = yield* Chat.make({ host, tools: [] })
    assert.include((yield* Effect.flip(chat.adopt("c", "ada"))).message, "no such chat")
    yield* chat.send("c", "Soup")
    yield* until(chat, "Ended")
    yield* Effect.repeat(chat.adopt("c", "ada"), { times: 1 })
    assert.include((yield* Effect.flip(chat.adopt("c", "bob"))).message, "does not belong")
    assert.isNotEmpty(yield* chat.history("c", { owner: "ada" }))
    assert.deepInclude((yield* chat.list({ owner: "ada" }))[0], { id: "c", title: "Soup" })
    assert.isEmpty(yield* chat.list({ owner: "bob" }))
  }).pipe(Effect.provide(ScriptedModel.layer(["Fine."])))
)
