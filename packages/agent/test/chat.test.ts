/**
 * People who send messages to an agent in a stored session.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, PlanError, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { AiError, Prompt } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"
import { bank, chatIn, contentOf, payer, said, suspendedBy, textOf } from "./chats.ts"
import { calls, callsIn } from "./support.ts"

describe("a chat", () => {
  it.effect("answers each message once, with the history, and pays each under a key of its own", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank()
      const { model, post, run } = chatIn(log, { tools, prompt: [{ role: "system", content: "You pay bills" }] })
      yield* post("the rent")
      const second = yield* post("the gardener")
      assert.deepStrictEqual(said(second.history), [
        ...["the rent", "(results)", "Paid."],
        ...["the gardener", "(results)", "Paid."]
      ])
      assert.deepStrictEqual(
        payments.map(([, to]) => to),
        ["the rent", "the gardener"]
      )
      assert.strictEqual(new Set(payments.map(([key]) => key)).size, 2)
      assert.deepStrictEqual(contentOf(yield* run), contentOf(second))
      assert.strictEqual(model.prompts().length, 4)
    }).pipe(Effect.scoped)
  )

  it.effect("never takes the approval of an earlier message for a later call", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank({ approval: "always" })
      const { post, run } = chatIn(log, { tools })
      const [rent] = suspendedBy(yield* Effect.flip(post("the rent")))
      yield* Session.answer(log, "chat-1", rent!.id, true)
      yield* run
      const [gardener] = suspendedBy(yield* Effect.flip(post("the gardener")))
      assert.notStrictEqual(gardener!.id, rent!.id)
      const error = yield* Effect.flip(Session.answer(log, "chat-1", rent!.id, true))
      assert.strictEqual(error._tag === "QuestionError" && error.reason._tag, "AlreadyAnswered")
      assert.deepStrictEqual(suspendedBy(yield* Effect.flip(run)), [gardener!])
      yield* Session.deny(log, "chat-1", gardener!.id)
      yield* run
      assert.deepStrictEqual(
        payments.map(([, to]) => to),
        ["the rent"]
      )
    }).pipe(Effect.scoped)
  )

  it.effect("gives two requests at one moment the answers to their own messages", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(({ content }) => ({
        text: `re: ${said({ content } as never).at(-1)}`,
        after: 10
      }))
      const { post } = chatIn(Log.memory(), { tools: [] }, model)
      const first = yield* Effect.forkChild(post("one"), { startImmediately: true })
      yield* TestClock.adjust(5)
      const second = yield* Effect.forkChild(post("two"), { startImmediately: true })
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual((yield* Fiber.joinAll([first, second])).map(textOf), ["re: one", "re: two"])
      assert.strictEqual(model.prompts().length, 2)
    })
  )

  it.effect("reads a message once that is sent again with its key", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { payments, tools } = bank()
      const { run } = chatIn(log, { tools })
      const post = Effect.andThen(Agent.send(log, "chat-1", "the rent", { key: "request 7" }), run)
      assert.deepStrictEqual(contentOf(yield* post), contentOf(yield* post))
      assert.strictEqual(payments.length, 1)
    })
  )

  it.effect("does not store the keys of earlier messages again with each answer", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { model, run } = chatIn(log, { tools: [] }, ScriptedModel.make(["Hello."]))
      const post = (key: string) => Effect.andThen(Agent.send(log, "chat-1", "Hi", { key }), run)
      const copies = Effect.map(log.read("chat-1"), (ticks) => JSON.stringify(ticks).split("first key").length - 1)
      yield* post("first key")
      const before = yield* copies
      yield* post("second key")
      assert.strictEqual(yield* copies, before)
      yield* post("first key")
      assert.strictEqual(model.prompts().length, 2)
    })
  )

  it.effect("remembers the key of a message that arrived during an answer", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const send = Effect.orDie(Agent.send(log, "chat-1", "With breakfast", { key: "request 8" }))
      const Search = Tool.make("search", { contract: Contract.readOnly, handler: () => send })
      const { post, run } = chatIn(log, { tools: [Search] }, ScriptedModel.make([calls(["1", "search"]), "Found."]))
      yield* post("A hotel")
      const { history } = yield* Effect.andThen(send, run)
      assert.deepStrictEqual(said(history), ["A hotel", "(results)", "With breakfast", "Found."])
    })
  )

  it.effect("treats an option that is undefined or null as absent", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { payments, tools } = bank()
      const { run } = chatIn(log, { tools })
      const post = (message: Tool.ModelOutput, options: object) =>
        Effect.andThen(Agent.send(log, "chat-1", message, options), run)
      yield* post("the rent", { key: "request 7", stop: undefined })
      yield* post("the rent", { key: "request 7", stop: undefined })
      yield* post("the gardener", { key: null })
      yield* post([{ type: "text", text: "the cook" }], { key: undefined })
      assert.deepStrictEqual(
        payments.map(([, to]) => to),
        ["the rent", "the gardener", "the cook"]
      )
    })
  )

  it.effect("shows files of people to the model, also in later runs, and with other messages", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const model = ScriptedModel.make(["A cat.", "A dog."])
      const { run, post } = chatIn(log, { tools: [] }, model)
      const photo = {
        type: "file",
        mediaType: "image/png",
        data: new Uint8Array([1, 2, 3]),
        fileName: "a.png"
      } as const
      const link = { type: "file", mediaType: "image/png", data: new URL("https://example.com/b.png") } as const
      yield* Agent.send(log, "chat-1", [{ type: "text", text: "Who is this?" }, photo])
      yield* Agent.send(log, "chat-1", [link])
      yield* run
      yield* post("And this?")
      const parts = model
        .prompts()
        .map(({ content }) =>
          content.flatMap((message) =>
            message.role === "user" ? message.content.map((part) => (part.type === "text" ? part.text : part.data)) : []
          )
        )
      const first = ["Who is this?", photo.data, link.data]
      assert.deepStrictEqual(parts, [first, [...first, "And this?"]])
    }).pipe(Effect.scoped)
  )

  it.effect("survives a message without text, which providers refuse", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const model = ScriptedModel.make(["Pardon?", "A cat."])
      const { post, run } = chatIn(log, { tools: [] }, model)
      yield* post("")
      yield* Agent.send(log, "chat-1", [
        { type: "text", text: "" },
        { type: "file", mediaType: "image/png", data: "AAAA" }
      ])
      const { history } = yield* run
      assert.deepStrictEqual(said(history), ["(empty message)", "Pardon?", "A cat."])
    })
  )

  it.effect("may be shortened for the model, and keeps everything itself, with ids that never repeat", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { payments, tools } = bank()
      const shorten = ({ content }: Prompt.Prompt): Prompt.Prompt =>
        Prompt.fromMessages(content.slice(content.findLastIndex(({ role }) => role === "user")))
      const { model, post } = chatIn(log, { tools, shorten })
      yield* post("the rent")
      const { history } = yield* post("the gardener")
      assert.deepStrictEqual(model.prompts().map(said), [
        ["the rent"],
        ["the rent", "(results)"],
        ["the gardener"],
        ["the gardener", "(results)"]
      ])
      assert.strictEqual(said(history).length, 6)
      assert.strictEqual(new Set(callsIn(history)).size, 2)
      assert.strictEqual(payments.length, 2)
    })
  )

  it.effect("asks the model again in the next run if it could not be reached", () =>
    Effect.gen(function* () {
      let isDown = true
      const down = AiError.make({ module: "t", method: "t", reason: new AiError.QuotaExhaustedError({}) })
      const model = ScriptedModel.make(() => (isDown ? { fail: down } : "Hello!"))
      const { post, run } = chatIn(Log.memory(), { tools: [], model: { retries: 0 } }, model)
      assert.strictEqual((yield* post("Hi"))._tag, "ModelFailed")
      isDown = false
      for (const _ of [1, 2]) assert.deepStrictEqual(said((yield* run).history), ["Hi", "Hello!"])
      assert.strictEqual(model.prompts().length, 2)
    })
  )

  it.effect("goes on after its budget was used up and raised", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const model = ScriptedModel.make((_, turn) => `Answer ${turn}`)
      const ends: Array<string> = []
      const messages = [20, 20, 20, 20, 100, 100].map((tokens, i) => [tokens, `message ${i + 1}`] as const)
      for (const [tokens, text] of messages) {
        const { post } = chatIn(log, { tools: [], session: { budget: { costs: { tokens } } } }, model)
        ends.push(textOf(yield* post(text)))
      }
      assert.deepStrictEqual(ends, ["Answer 1", "Answer 2", "BudgetExceeded", "BudgetExceeded", "Answer 3", "Answer 4"])
      assert.deepStrictEqual(said(model.prompts().at(-1)!), [
        ...["message 1", "Answer 1", "message 2", "Answer 2"],
        ...["message 3", "message 4", "message 5", "Answer 3", "message 6"]
      ])
    }).pipe(Effect.scoped)
  )

  it.effect("goes on with other tools than it began with", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank()
      yield* chatIn(log, { tools }).post("the rent")
      const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("a garden") })
      const model = ScriptedModel.make([calls(["1", "look"]), "Nice."])
      const end = yield* chatIn(log, { tools: [Look], declares: { policies: false } }, model).post("Look!")
      assert.deepStrictEqual(said(end.history), ["the rent", "(results)", "Paid.", "Look!", "(results)", "Nice."])
      assert.deepStrictEqual([payments.length, model.prompts().length], [1, 2])
    }).pipe(Effect.scoped)
  )

  it.effect("continues if the Effect that lists its tools has a cache and a timeout", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const fetched = Effect.orDie(Effect.timeout(Effect.delay(Effect.succeed(bank().tools), 50), "5 seconds"))
      const tools = yield* Effect.cachedWithTTL(fetched, "1 hour")
      const run = Effect.provide(Session.run(Agent.run({ chat: true, tools }), { id: "chat-1", log }), payer().layer)
      for (const text of ["the rent", "the gardener"]) {
        yield* Agent.send(log, "chat-1", text)
        const fiber = yield* Effect.forkChild(run, { startImmediately: true })
        for (let i = 0; i < 10; i++) yield* TestClock.adjust("10 seconds")
        assert.deepStrictEqual(said((yield* Fiber.join(fiber)).history).slice(-3), [text, "(results)", "Paid."])
      }
    })
  )
})

describe("the events of a chat", () => {
  it.effect("include each message's key, so that a client finds the answer after resending the message", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const follow = (key: string) => {
        const answer = Agent.stream({ chat: true, tools: [] }).pipe(
          Stream.dropUntil((event) => event._tag === "Message" && event.key === key),
          Stream.map((event) => (event._tag === "Text" ? event.delta : "")),
          Stream.mkString
        )
        return Effect.andThen(Agent.send(log, "c", "Hello", { key }), Session.run(answer, { id: "c", log }))
      }
      const answers = Effect.forEach(["a", "a", "b", "b", "b"], follow)
      const model = ScriptedModel.layer(["One.", "Two."])
      assert.deepStrictEqual(yield* Effect.provide(answers, model), ["One.", "One.", "Two.", "Two.", "Two."])
    })
  )

  it.effect("name each message, so that its sender can follow the answer in any process", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const model = ScriptedModel.make(["One.", "Two."])
      const follow = (text: string) =>
        Effect.gen(function* () {
          const seen: Array<string> = []
          const number = yield* Agent.send(log, "c", text)
          const events = Agent.stream({ chat: true, tools: [] }).pipe(
            Stream.dropUntil((event) => event._tag === "Message" && event.number === number),
            Stream.runForEach((event) => Effect.sync(() => seen.push("delta" in event ? event.delta : event._tag)))
          )
          yield* Session.run(events, { id: "c", log })
          return seen
        })
      const both = yield* Effect.provide(Effect.all([follow("a"), follow("b")]), model.layer)
      assert.deepStrictEqual(both, [
        ["TurnBegan", "One.", "Spent", "Ended"],
        ["TurnBegan", "Two.", "Spent", "Ended"]
      ])
      const whole: Array<string> = []
      const all = Stream.runForEach(Agent.stream({ chat: true, tools: [] }), (event) =>
        Effect.sync(() =>
          "text" in event || "delta" in event ? whole.push("text" in event ? event.text : event.delta) : 0
        )
      )
      yield* Effect.provide(Session.run(all, { id: "c", log }), model.layer)
      assert.deepStrictEqual(whole, ["a", "One.", "b", "Two."])
    })
  )
})

const faultIn = (error: { readonly _tag: string }) => {
  assert(error instanceof PlanError.PlanError)
  return error.faults[0]?.message
}

describe("an agent without a chat", () => {
  it.effect("refuses another prompt in a session that has answered one", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = (prompt: Prompt.RawInput) =>
        Effect.provide(
          Session.run(Agent.run({ prompt, tools: [] }), { id: "s", log }),
          ScriptedModel.layer(["Hello Ada!"])
        )
      yield* ask("I am Ada")
      const error = yield* Effect.flip(ask("Who am I?"))
      assert.strictEqual(
        faultIn(error),
        'this session began with the prompt "I am Ada", and cannot answer "Who am I?": use another session id, or pass chat: true and send further messages with Agent.send'
      )
      const today: Prompt.RawInput = [
        { role: "system", content: "It is Tuesday" },
        { role: "user", content: "I am Ada" }
      ]
      assert.strictEqual(textOf(yield* ask(today)), "Hello Ada!")
    })
  )

  it.effect("needs a prompt", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(Effect.provide(Agent.run({ tools: [] }), ScriptedModel.layer(["Hello!"])))
      assert.strictEqual(faultIn(error), "there is nothing to answer: pass a prompt, or send a message with Agent.send")
    })
  )
})
