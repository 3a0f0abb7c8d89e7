/**
 * The `Chat` service with wrong input, failures and unlucky timing.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Question, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { LanguageModel } from "effect/ai"
import { brief, host, questionIn, until } from "./chats.ts"

const contract = Contract.readOnly

it.live("an answer that does not fit its question is refused, and the question stays open", () =>
  Effect.gen(function* () {
    const handler = () => Question.ask({ prompt: "Which room?", schema: Schema.Struct({ room: Schema.Int }) })
    const made = Chat.make({ host, tools: [Tool.make("book", { contract, handler })] })
    const chat = yield* Effect.provide(made, ScriptedModel.layer([[{ call: "book" }], "Booked."]))
    yield* chat.send("c", "Book")
    const asked = yield* until(chat, "Ended")
    const error = yield* Effect.flip(chat.answer("c", questionIn(asked), { room: "blue" }))
    assert.match(error.message, /malformed answer.*\/room/)
    yield* chat.answer("c", questionIn(asked), { room: 204 })
    assert.include(brief(yield* until(chat, "Ended", asked)), "Text Booked.")
  })
)

it.live("a wrong message or key is refused with its cause, and nothing is stored", () =>
  Effect.gen(function* () {
    const chat = yield* Effect.provide(Chat.make({ host, tools: [] }), ScriptedModel.layer(["Yes."]))
    const why = (message: any, options?: any, id: any = "c") =>
      Effect.map(Effect.exit(chat.send(id, message, options)), String)
    assert.include(yield* why(undefined), "the message must be a string, or a list of text and file parts")
    assert.match(yield* why([{ type: "file", mediaType: "image/png" }]), /the message must be[^]*data/)
    assert.include(yield* why("Hi", { key: 7 }), "the key of a message must be a string")
    assert.include(yield* why("Hi", { key: "toolscope/background/1" }), 'not begin with "toolscope/"')
    assert.include(yield* why("Hi", {}, 7), "the id of a chat must be")
    assert.strictEqual(yield* chat.send("c", "Hi"), 1)
  })
)

it.live("clients see no more of a result than the model", () =>
  Effect.gen(function* () {
    const handler = () => Effect.succeed({ name: "Ada", salary: 90_000 })
    const Find = Tool.make("find", { contract, handler, toModelOutput: ({ name }) => name })
    const model = ScriptedModel.layer([[{ call: "find" }], "Found."])
    const chat = yield* Effect.provide(Chat.make({ host, tools: [Find] }), model)
    yield* chat.send("c", "Who?")
    assert.deepInclude((yield* until(chat, "Result")).at(-1), { result: "Ada" })
  })
)

it.live(
  "the half of a failed answer is discarded before the next message, so the new answer follows that message",
  () =>
    Effect.gen(function* () {
      let asked = 0
      const breaking = Effect.map(Effect.service(LanguageModel.LanguageModel), (model) => ({
        ...model,
        streamText: (options: { readonly prompt: string }) =>
          Stream.take(model.streamText(options), ++asked === 1 ? 2 : Infinity)
      }))
      const model = Layer.provide(
        Layer.effect(LanguageModel.LanguageModel, breaking),
        ScriptedModel.layer(["The hall is free."])
      )
      const chat = yield* Effect.provide(Chat.make({ host, tools: [] }), model)
      yield* chat.send("c", "Free?")
      const failed = yield* until(chat, "Ended")
      assert.deepStrictEqual(brief(failed), ["Message Free?", "Text The", "Ended ModelFailed"])
      yield* chat.send("c", "Well?")
      assert.deepStrictEqual(brief(yield* until(chat, "Ended", failed)), [
        "Discarded",
        "Message Well?",
        "Text The hall is free.",
        "Ended Answered"
      ])
    })
)

it.live("clients learn that the log of their chat cannot be read", () =>
  Effect.gen(function* () {
    const reason = new Log.Unreadable({ session: "c", row: "tick 1", why: "it is damaged" })
    const log = { ...(yield* SqliteLog.make(":memory:")), open: () => Effect.fail(new Log.LogError({ reason })) }
    const made = Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [] })
    const chat = yield* Effect.provide(made, ScriptedModel.layer(["Yes."]))
    yield* chat.send("c", "Hi")
    assert.deepStrictEqual(brief(yield* until(chat, "Ended")), ["Ended Failed"])
  })
)

it.live("a stop that comes after the service has closed does not wait for ever", () =>
  Effect.gen(function* () {
    const shared = Chat.local(Effect.succeed(yield* SqliteLog.make(":memory:")))
    const made = Effect.provide(Chat.make({ host: shared, tools: [] }), ScriptedModel.layer(["Yes."]))
    const chat = yield* Effect.scoped(Effect.tap(made, (chat) => chat.send("c", "Hi")))
    const exit = yield* Effect.exit(chat.stop("c"))
    assert.isTrue(Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause))
  })
)

it.live("a summary is made once, and loaded tools remain, across restarts of the service", () =>
  Effect.gen(function* () {
    const shared = Chat.local(Effect.succeed(yield* SqliteLog.make(":memory:")))
    let paid = 0
    const handler = () => Effect.sync(() => ++paid)
    const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler })
    const writer = ScriptedModel.make(["Ada plans a party."])
    const model = ScriptedModel.make([[{ call: "billing" }], "Loaded.", "Go on.", [{ call: "pay" }], "Paid."])
    const made = Chat.make({
      host: shared,
      tools: [Agent.loader("billing", { tools: [Pay] })],
      shorten: Agent.summarize({ above: 1_000, languageModel: writer.layer })
    })
    const all: Array<Chat.Event> = []
    const inNewService = <E>(request: (chat: Chat.Service) => Effect.Effect<unknown, E>) =>
      Effect.gen(function* () {
        const chat = yield* Effect.provide(made, model.layer)
        yield* request(chat)
        all.push(...(yield* until(chat, "Ended", all)))
      }).pipe(Effect.scoped)
    for (const text of ["Tea and cake. ".repeat(50), "Soup and bread. ".repeat(15), "Pay"])
      yield* inNewService((chat) => chat.send("c", text))
    yield* inNewService((chat) => chat.answer("c", questionIn(all), true))
    assert.deepStrictEqual([paid, writer.prompts().length], [1, 1])
    assert.deepStrictEqual(
      brief(all).filter((one) => one.startsWith("Text")),
      ["Text Loaded.", "Text Go on.", "Text Paid."]
    )
    const read = JSON.stringify(model.prompts().at(-1))
    assert.include(read, "Ada plans a party.")
    assert.notInclude(read, "Tea and cake")
  })
)

for (const where of ["tools", "background"])
  it.live(`a shutdown gives the running ${where} of all chats the host's drain, side by side`, () =>
    Effect.gen(function* () {
      const [log, seen] = [yield* SqliteLog.make(":memory:"), [] as Array<string>]
      const note = (what: string) => Effect.sync(() => seen.push(what))
      const handler = () =>
        Effect.andThen(note("runs"), Effect.never).pipe(
          Effect.onInterrupt(() => Effect.andThen(note("stops"), Effect.delay(note("has stopped"), 300)))
        )
      const Pay = Tool.make("pay", {
        contract: Contract.irreversible,
        handler: () => Effect.as(Effect.andThen(note("runs"), Effect.sleep(2_500)), "paid")
      })
      const tools = [Pay, Tool.make("hang", { contract, handler })]
      const model = ScriptedModel.layer(({ content }) =>
        content.length === 1 ? [{ call: JSON.stringify(content).includes("Pay") ? "pay" : "hang" }] : "Fine."
      )
      const start = (drain: number) =>
        Effect.provide(
          Chat.make({ host: Chat.local(Effect.succeed(log), { drain }), tools: [], [where]: tools }),
          model
        )
      const closeWhile = (drain: number, text: string, ids: ReadonlyArray<string>) =>
        Effect.gen(function* () {
          const chat = yield* start(drain)
          for (const id of ids) yield* chat.send(id, text)
          yield* Effect.repeat(Effect.sleep(20), { until: () => seen.length === ids.length })
        }).pipe(Effect.scoped)

      yield* closeWhile(60_000, "Pay", ["c"])
      const isOutcome = (event: Chat.Event) => /paid|Unknown/.test(JSON.stringify(event))
      const events = Effect.flatMap(start(0), (chat) =>
        Stream.runCollect(Stream.takeUntil(chat.events("c"), isOutcome))
      )
      assert.notInclude(JSON.stringify(yield* Effect.scoped(events)), "Unknown")
      seen.length = 0
      yield* closeWhile(0, "Hang", ["a", "b"])
      assert.deepStrictEqual(seen.slice(2, 4), ["stops", "stops"])
    })
  )

it.live("each answer is a trace of its own, which names its chat", () =>
  Effect.gen(function* () {
    const spans: Array<Tracer.Span> = []
    const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]! })
    const made = Effect.provide(Chat.make({ host, tools: [] }), ScriptedModel.layer(["Yes."]))
    const chat = yield* Effect.withTracer(Effect.withSpan(made, "start"), tracer)
    for (const id of ["a", "b"]) yield* Effect.andThen(chat.send(id, "Hi"), until(chat, "Ended", [], id))
    const answers = spans.filter(({ name }) => name === "invoke_agent")
    assert.notStrictEqual(answers[0]!.traceId, answers[1]!.traceId)
    assert.deepStrictEqual(
      answers.map(({ attributes }) => attributes.get("gen_ai.conversation.id")),
      ["a", "b"]
    )
  })
)
