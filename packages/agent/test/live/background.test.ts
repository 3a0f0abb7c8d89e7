/**
 * Background calls of the `Chat` service.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { z } from "zod"
import { brief, host, questionIn, until } from "./chats.ts"

/** A build that runs until it is released, and needs a moment to stop. */
const builder = () => {
  const [started, released] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
  const seen: Array<string> = []
  const Build = Tool.make("build", {
    parameters: Schema.Struct({ number: Schema.FiniteFromString }),
    contract: Contract.readOnly,
    handler: ({ number }) =>
      Effect.andThen(Deferred.succeed(started, undefined), Deferred.await(released)).pipe(
        Effect.as(`artifact ${number + 1}`),
        Effect.onInterrupt(() => Effect.map(Effect.sleep(100), () => seen.push("drained")))
      )
  })
  const model = ScriptedModel.make([[{ call: "build", params: { number: "40" } }], "Fine."])
  const start = (on: typeof host = host) =>
    Effect.provide(Chat.make({ host: on, tools: [], background: [Build] }), model.layer)
  const begin = Effect.fnUntraced(function* (chat: Chat.Service) {
    yield* chat.send("c", "Build")
    yield* Deferred.await(started)
    return yield* until(chat, "Ended")
  })
  const lastRead = () => JSON.stringify(model.prompts().at(-1))
  return { begin, lastRead, model, release: Deferred.succeed(released, undefined), seen, start }
}

it.live("the chat continues beside a background call, whose result arrives as a message", () =>
  Effect.gen(function* () {
    const { begin, lastRead, release, start } = builder()
    const chat = yield* start()
    const first = yield* begin(chat)
    assert.include(lastRead(), "Still running")
    yield* chat.send("c", "Ready?", { stop: true })
    const second = yield* until(chat, "Ended", first)
    yield* release
    const [message, ...rest] = yield* until(chat, "Ended", second)
    assert.include(message, { _tag: "Message", from: "background" })
    assert.deepStrictEqual(brief(rest), ["Text Fine.", "Ended Answered"])
    assert.include(lastRead(), "artifact 41")
  })
)

it.live("a background call continues after a restart, and the model reads its result once", () =>
  Effect.gen(function* () {
    const { begin, lastRead, release, start } = builder()
    const shared = Chat.local(Effect.succeed(yield* SqliteLog.make(":memory:")))
    const first = yield* Effect.scoped(Effect.flatMap(start(shared), begin))
    yield* release
    yield* until(yield* start(shared), "Ended", first)
    assert.lengthOf(lastRead().split("artifact 41"), 2)
  })
)

it.live("a stop drains a background call, and the model learns that with the next message", () =>
  Effect.gen(function* () {
    const { begin, lastRead, model, seen, start } = builder()
    const chat = yield* start()
    const first = yield* begin(chat)
    yield* chat.stop("c")
    assert.deepStrictEqual(seen, ["drained"])
    const noted = yield* until(chat, "Ended", first)
    assert.lengthOf(model.prompts(), 2)
    yield* chat.send("c", "Ready?")
    yield* until(chat, "Text", noted)
    assert.match(lastRead(), /Cancelled.*the user has stopped the chat.*Ready/)
  })
)

it.live("a deletion drains a background call, and leaves no session", () =>
  Effect.gen(function* () {
    const { begin, seen, start } = builder()
    const log = yield* SqliteLog.make(":memory:")
    const chat = yield* start(Chat.local(Effect.succeed(log)))
    yield* begin(chat)
    assert.lengthOf(yield* log.sessions, 2)
    yield* chat.delete("c")
    assert.deepStrictEqual([seen, yield* log.sessions], [["drained"], []])
  })
)

it.live("the approval of a background call is asked once, and stays open while the chat continues", () =>
  Effect.gen(function* () {
    const paid: Array<number> = []
    const Pay = Tool.make("pay", {
      parameters: z.object({ euros: z.number().transform((euros) => euros * 100) }),
      contract: Contract.irreversible,
      handler: ({ euros }) => Effect.sync(() => paid.push(euros))
    })
    const model = ScriptedModel.layer([[{ call: "pay", params: { euros: 2 } }], "Fine."])
    const made = Chat.make({ host, tools: [], background: [Pay], fanout: { approval: "byContract" } })
    const chat = yield* Effect.provide(made, model)
    yield* chat.send("c", "Pay")
    const asked = yield* until(chat, "Asked")
    const first = yield* until(chat, "Ended")
    yield* chat.send("c", "From which account?")
    const second = yield* until(chat, "Ended", first)
    assert.isEmpty(paid)
    yield* chat.answer("c", questionIn(asked), true)
    const all = brief([...first, ...second, ...(yield* until(chat, "Ended", second))])
    assert.deepStrictEqual(
      all.filter((one) => /^(Asked|Closed)/.test(one)),
      ["Asked", "Closed answered"]
    )
    assert.deepStrictEqual(paid, [200])
  })
)

it.effect("a tool cannot run both in the turn and in the background", () =>
  Effect.gen(function* () {
    const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.void })
    const made = Effect.provide(Chat.make({ host, tools: [Look], background: [Look] }), ScriptedModel.layer([]))
    assert.include((yield* Effect.flip(made)).message, "look")
  })
)
