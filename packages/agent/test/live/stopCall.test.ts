import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Effect, Layer, Stream } from "effect"
import { host, until } from "./chats.ts"

it.live("a background write is stopped as soon as a client sees it, and the model cannot start it again", () => {
  let running = 0
  const Put = Tool.make("put", {
    contract: Contract.idempotent,
    handler: () =>
      Effect.acquireUseRelease(
        Effect.sync(() => running++),
        () => Effect.never,
        () => Effect.sync(() => running--)
      )
  })
  const stubborn = ScriptedModel.layer(({ content }) => {
    const last = JSON.stringify(content.at(-1))
    return last.includes("Denied")
      ? "I give up."
      : last.includes("Running")
        ? "Wait."
        : [{ call: "put", id: `c${content.length}` }]
  })
  return Effect.gen(function* () {
    const chat = yield* Chat.Chat
    yield* chat.send("c", "Put")
    const { id } = (yield* until(chat, "Called")).find((event) => event._tag === "Called")!
    assert.isTrue(yield* Chat.stopCall("c", id))
    yield* Stream.runDrain(
      Stream.takeUntil(chat.events("c"), (event) => JSON.stringify(event).includes("a person stopped this call"))
    )
    assert.strictEqual(running, 0)
  }).pipe(Effect.provide(Layer.provide(Chat.layer({ host, tools: [], background: [Put] }), stubborn)))
})
