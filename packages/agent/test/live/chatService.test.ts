/**
 * The `Chat` service on SQLite.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { AiError } from "effect/ai"
import { said } from "../chats.ts"
import { brief, host, questionIn, slowWriter, until } from "./chats.ts"

const paying = Effect.fnUntraced(function* () {
  const bank = { paid: 0 }
  const handler = () => Effect.sync(() => ++bank.paid)
  const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler })
  const model = ScriptedModel.make([[{ call: "pay" }], "Done."])
  const chat = yield* Effect.provide(Chat.make({ host, tools: [Pay] }), model.layer)
  yield* chat.send("c", "Pay", { key: "k" })
  return { asked: yield* until(chat, "Ended"), bank, chat, model }
})

it.live("a client that reconnects while the model writes sees the text so far, and then the rest", () =>
  Effect.gen(function* () {
    const model = slowWriter()
    const chat = yield* Effect.provide(Chat.make({ host, tools: [] }), model.layer)
    yield* chat.send("c", "Dishes?", { key: "k" })
    const first = yield* until(chat, "Text")
    yield* chat.send("c", "Dishes?", { key: "k" })
    assert.deepStrictEqual(yield* until(chat, "Text"), first)
    yield* model.release
    assert.deepStrictEqual(brief(yield* until(chat, "Ended", first)), ["Text and bread", "Ended Answered"])
    assert.strictEqual(model.prompts.length, 1)
  })
)

it.live("a stop ends the model's answer, and its text stays in the conversation", () =>
  Effect.gen(function* () {
    const model = slowWriter()
    const chat = yield* Effect.provide(Chat.make({ host, tools: [] }), model.layer)
    yield* chat.send("c", "Dishes?")
    yield* until(chat, "Text")
    yield* chat.stop("c")
    const stopped = yield* until(chat, "Ended")
    assert.deepStrictEqual(brief(stopped), ["Message Dishes?", "Text lentil soup", "Ended Stopped"])
    yield* chat.send("c", "That one")
    assert.deepStrictEqual(brief(yield* until(chat, "Ended", stopped)), [
      "Message That one",
      "Text Fine.",
      "Ended Answered"
    ])
    assert.deepStrictEqual(said(model.prompts[1]!), ["Dishes?", "lentil soup ", "That one"])
  })
)

for (const how of ["a message", "a message, behind a rate limit,", "an interruption"])
  it.live(`Agent.run keeps the text of an answer that ${how} stopped`, () =>
    Effect.gen(function* () {
      const [model, log, writes] = [slowWriter(), Log.memory(), Deferred.makeUnsafe<void>()]
      const limited = how.includes("limit") ? { limit: Tool.guarded((reach) => Effect.tap(reach, Effect.void)) } : {}
      const shown = Stream.runForEach(Agent.stream({ chat: true, tools: [], model: limited }), ({ _tag }) =>
        _tag === "Text" ? Deferred.succeed(writes, undefined) : Effect.void
      )
      const run = Effect.provide(Session.run(shown, { id: "c", log }), model.layer)
      yield* Agent.send(log, "c", "Dishes?")
      const first = yield* Effect.forkChild(run)
      yield* Deferred.await(writes)
      if (how === "an interruption") yield* Fiber.interrupt(first)
      yield* Agent.send(log, "c", "That one", { stop: true })
      yield* run
      assert.deepStrictEqual(said(model.prompts[1]!), ["Dishes?", "lentil soup ", "That one"])
    })
  )

it.live("an approval survives a resent message, and every event appears once", () =>
  Effect.gen(function* () {
    const { asked, bank, chat } = yield* paying()
    yield* chat.send("c", "Pay", { key: "k" })
    yield* Effect.sleep(200)
    yield* chat.answer("c", questionIn(asked), true)
    const all = [...asked, ...(yield* until(chat, "Ended", asked))]
    assert.deepStrictEqual(brief(asked), ["Message Pay", "Called", "Asked", "Ended Suspended"])
    assert.sameMembers(brief(all.slice(4)), ["Closed answered", "Result", "Text Done.", "Ended Answered"])
    assert.deepStrictEqual(
      all.map(({ cursor }) => cursor),
      [1, 2, 3, 4, 5, 6, 7, 8]
    )
    assert.deepStrictEqual(Schema.decodeUnknownSync(Schema.Array(Chat.Event))(all), all)
    assert.strictEqual(bank.paid, 1)
    assert.strictEqual((yield* Effect.flip(chat.deny("c", questionIn(asked))))._tag, "QuestionError")
  })
)

it.live("a message withdraws an open approval, and the model reads both", () =>
  Effect.gen(function* () {
    const { asked, bank, chat, model } = yield* paying()
    yield* chat.send("c", "From which account?")
    assert.includeMembers(brief(yield* until(chat, "Ended", asked)), ["Closed withdrawn", "Ended Answered"])
    assert.match(JSON.stringify(model.prompts().at(-1)), /the user has sent a message.*which account/)
    assert.strictEqual(bank.paid, 0)
  })
)

it.live("a stop withdraws an open approval, and the model stays silent", () =>
  Effect.gen(function* () {
    const { asked, chat, model } = yield* paying()
    yield* chat.stop("c")
    assert.includeMembers(brief(yield* until(chat, "Ended", asked)), ["Closed withdrawn", "Ended Stopped"])
    assert.strictEqual(model.prompts().length, 1)
  })
)

it.live("an unfinished answer continues when the service starts, and replaces its half", () =>
  Effect.gen(function* () {
    const [model, log] = [slowWriter(), yield* SqliteLog.make(":memory:")]
    const start = Effect.provide(Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [] }), model.layer)
    const half = yield* Effect.scoped(
      Effect.flatMap(start, (chat) => Effect.andThen(chat.send("c", "Dishes?"), until(chat, "Text")))
    )
    assert.deepStrictEqual(brief(yield* until(yield* start, "Ended", half)), [
      "Discarded",
      "Text Fine.",
      "Ended Answered"
    ])
  })
)

it.live("a chat with several pages of events repeats none, and a deletion leaves none", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const options = { host: Chat.local(Effect.succeed(log)), tools: [] }
    const chat = yield* Effect.provide(Chat.make(options), ScriptedModel.layer(["Yes."]))
    let last: ReadonlyArray<Chat.Event> = []
    for (let i = 0; i < 45; i++) {
      yield* chat.send("c", `${i}`)
      last = yield* until(chat, "Ended", last)
      assert.deepStrictEqual(brief(last), [`Message ${i}`, "Text Yes.", "Ended Answered"])
    }
    yield* chat.delete("c")
    assert.deepStrictEqual([yield* Stream.runCollect(chat.events("c")), yield* log.read("c")], [[], []])
    assert.include((yield* Effect.flip(chat.send("c", "Hello?"))).message, "this chat was deleted")
    assert.strictEqual((yield* Effect.flip(chat.send("c#control", "Hello?"))).reason._tag, "InvalidId")
  })
)

it.live("every failure of the model is an event, and a resent message asks it again", () =>
  Effect.gen(function* () {
    const reason = new AiError.InternalProviderError({ description: "down" })
    const fail = AiError.make({ module: "test", method: "streamText", reason })
    const made = Chat.make({ host, tools: [], model: { retries: 0 } })
    const chat = yield* Effect.provide(made, ScriptedModel.layer([{ fail }, { fail }, "Hello."]))
    const all: Array<Chat.Event> = []
    for (let i = 0; i < 3; i++) {
      yield* chat.send("c", "Hi", { key: "k" })
      all.push(...(yield* until(chat, "Ended", all)))
    }
    assert.deepStrictEqual(brief(all), [
      "Message Hi",
      "Ended ModelFailed",
      "Ended ModelFailed",
      "Text Hello.",
      "Ended Answered"
    ])
  })
)
