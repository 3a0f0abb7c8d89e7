/**
 * Regenerating an answer, and editing a message.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Attempt, Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { said } from "../chats.ts"
import { brief, host, slowWriter, until } from "./chats.ts"

/** Makes a request, and returns the events up to the end of the answer with this text. */
const turn = Effect.fnUntraced(function* (
  chat: Chat.Service,
  request: Effect.Effect<unknown, Log.LogError>,
  text: string
) {
  const after = (yield* chat.history("c")).at(-1)?.cursor
  yield* request
  let isLast = false
  const isEnd = (event: Chat.Event) =>
    (isLast ||= event._tag === "Text" && event.delta === text) && event._tag === "Ended"
  return yield* Stream.runCollect(Stream.takeUntil(chat.events("c", { after }), isEnd))
})

/** Each request goes to a service of its own. With `isNew`, that has no bookmark either. */
const restarting = Effect.fnUntraced(function* (options: object, script: ScriptedModel.Script, isNew: boolean) {
  const log = yield* SqliteLog.make(":memory:")
  const model = ScriptedModel.make(script)
  const ask = (request: (chat: Chat.Service) => Effect.Effect<unknown, Log.LogError>, text: string) =>
    Chat.make({ tools: [], ...options, host: Chat.local(Effect.succeed(isNew ? { ...log } : log)) }).pipe(
      Effect.flatMap((chat) => turn(chat, request(chat), text)),
      Effect.provide(model.layer),
      Effect.scoped
    )
  return { ask, lastPrompt: () => said(model.prompts().at(-1)!) }
})

for (const isNew of [true, false])
  it.live(`the model continues from the earlier point, ${isNew ? "after a full replay" : "from a bookmark"}`, () =>
    Effect.gen(function* () {
      const { ask, lastPrompt } = yield* restarting({}, (_, n) => `A${n}`, isNew)
      yield* ask((chat) => chat.send("c", "One"), "A1")
      yield* ask(
        (chat) =>
          chat.send("c", [
            { type: "text", text: "Two" },
            { type: "file", mediaType: "image/png", data: "AA==" }
          ]),
        "A2"
      )
      const [again] = yield* ask((chat) => chat.regenerate("c"), "A3")
      assert.deepInclude(again, { text: "Two", replaces: 2, regenerated: true, files: [{ mediaType: "image/png" }] })
      assert.deepStrictEqual(lastPrompt(), ["One", "A1", "Two"])
      yield* ask((chat) => chat.send("c", "Three"), "A4")
      assert.deepStrictEqual(lastPrompt(), ["One", "A1", "Two", "A3", "Three"])
      yield* ask((chat) => chat.send("c", "Second", { replaces: 2 }), "A5")
      assert.deepStrictEqual(lastPrompt(), ["One", "A1", "Second"])
      yield* ask((chat) => chat.regenerate("c", { message: 1 }), "A6")
      yield* ask(
        Effect.fnUntraced(function* (chat) {
          const { message } = yield* Effect.orDie(Effect.flip(chat.send("c", "Gone", { replaces: 4 })))
          assert.include(message, "has no message 4")
          assert.includeMembers(brief(yield* chat.history("c")), ["Text A1", "Text A2", "Message Three", "Text A5"])
          yield* chat.send("c", "Last")
        }),
        "A7"
      )
      assert.deepStrictEqual(lastPrompt(), ["One", "A6", "Last"])
    })
  )

it.live("a running answer is stopped first, and a second request joins a running regeneration", () =>
  Effect.gen(function* () {
    const slow = slowWriter()
    const stopped = yield* Effect.provide(Chat.make({ host, tools: [] }), slow.layer)
    assert.strictEqual((yield* Effect.flip(stopped.regenerate("c"))).reason._tag, "Refused")
    yield* stopped.send("c", "Dishes?")
    yield* until(stopped, "Text")
    yield* turn(stopped, stopped.regenerate("c"), "Fine.")
    assert.deepStrictEqual(slow.prompts.map(said), [["Dishes?"], ["Dishes?"]])

    const gate = Deferred.makeUnsafe<void>()
    const Wait = Tool.make("wait", { contract: Contract.readOnly, handler: () => Deferred.await(gate) })
    const model = ScriptedModel.make(["First.", [{ call: "wait" }], "Second.", "Third."])
    const chat = yield* Effect.provide(Chat.make({ host, tools: [Wait] }), model.layer)
    const first = yield* turn(chat, chat.send("c", "Hi"), "First.")
    assert.deepStrictEqual(yield* Effect.all([chat.regenerate("c"), chat.regenerate("c")], { concurrency: 2 }), [1, 1])
    yield* until(chat, "Called", first)
    assert.deepStrictEqual([yield* chat.regenerate("c"), yield* chat.regenerate("c", { message: 1 })], [1, 1])
    yield* turn(chat, Deferred.succeed(gate, undefined), "Second.")
    yield* turn(chat, chat.regenerate("c"), "Third.")
    assert.lengthOf(model.prompts(), 4)
  })
)

it.live("an edit that arrives between two turns ends the answer, also for a later replay", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    let lists = 0
    // the agent reads its tools right before its messages
    const tools = Effect.gen(function* () {
      if (++lists === 3) yield* Effect.orDie(Session.send(log, "c", { text: "Edited", replaces: 1 }))
      return [Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.void })]
    })
    const model = ScriptedModel.make([[{ call: "look" }], "One.", "Two."])
    for (const [message, text] of [
      ["Hi", "One."],
      ["More", "Two."]
    ] as const)
      yield* Chat.make({ host: Chat.local(Effect.succeed({ ...log })), tools }).pipe(
        Effect.flatMap((chat) => turn(chat, chat.send("c", message), text)),
        Effect.provide(model.layer),
        Effect.scoped
      )
    assert.deepStrictEqual(model.prompts().map(said), [["Hi"], ["Edited"], ["Edited", "One.", "More"]])
  })
)

const pay = [{ call: "pay" }]
const paths = {
  direct: (tool: Tool.Any) => [{ tools: [tool] }, (text: string) => [pay, text]] as const,
  plan: (tool: Tool.Any) =>
    [
      { tools: [tool], strict: false },
      (text: string) => [[{ call: "fanout", params: { plan: { call: "pay" } } }], text]
    ] as const,
  program: (tool: Tool.Any) =>
    [
      { tools: [tool], code: CodeMode.tool },
      (text: string) => [[{ call: "run_code", params: { code: `await tools.pay({}); return "${text}"` } }], text]
    ] as const,
  "sub-agent": (tool: Tool.Any) =>
    [
      { tools: [Agent.asTool("sub", { tools: [tool] })] },
      (text: string) => [[{ call: "sub", params: { task: text } }], pay, "Inner.", text]
    ] as const,
  background: (tool: Tool.Any) => [{ background: [tool] }, (text: string) => [pay, "Started.", text]] as const
}

for (const [name, path] of Object.entries(paths))
  for (const repeat of ["unsafe", "keyed"] as const)
    it.live(
      `${name}: a ${repeat === "keyed" ? "keyed " : ""}change of a dropped answer is made once, until a person asks for it again`,
      () =>
        Effect.gen(function* () {
          const keys = new Set<string>()
          const Pay = Tool.make("pay", {
            contract: Contract.make({ effect: "additive", ...(repeat === "keyed" && { repeat }) }),
            handler: () =>
              Effect.delay(
                Effect.map(Attempt.current, ({ idempotencyKey }) => keys.add(idempotencyKey).size),
                100
              )
          })
          const [options, answer] = path(Pay)
          const { ask, lastPrompt } = yield* restarting(
            { ...options, holdRepeats: "message" },
            ["A", "B", "C", "D"].flatMap(answer),
            repeat === "keyed"
          )
          yield* ask((chat) => chat.send("c", "Pay"), "A")
          for (const text of ["B", "C"]) {
            yield* ask((chat) => chat.regenerate("c"), text)
            assert.strictEqual(keys.size, 1)
            assert.include(
              lastPrompt()[0],
              name === "background" ? "Background call 1 (pay) has ended" : "their changes remain"
            )
            assert.notInclude(lastPrompt(), "A")
          }
          yield* ask((chat) => chat.send("c", "Yes, a second time"), "D")
          assert.strictEqual(keys.size, 2)
        })
    )

it.live("the notice has what the model has read of each change, and no reads", () =>
  Effect.gen(function* () {
    const Pay = Tool.make("pay", {
      contract: Contract.irreversible,
      handler: () => Effect.succeed({ card: "4242" }),
      toModelOutput: () => "receipt 7"
    })
    const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("rain") })
    const script = [[{ call: "pay" }, { call: "look" }, { call: "typo" }], "A", "B"]
    const { ask, lastPrompt } = yield* restarting({ tools: [Pay, Look] }, script, true)
    yield* ask((chat) => chat.send("c", "Pay"), "A")
    yield* ask((chat) => chat.send("c", "Pay less", { replaces: 1 }), "B")
    const [notice, ...rest] = lastPrompt()
    assert.deepStrictEqual([notice!.split("\n").slice(1), rest], [['- pay {} gave "receipt 7"'], ["Pay less"]])
  })
)

it.live("the background calls of a dropped answer have ended before the next begins, and earlier ones continue", () =>
  Effect.gen(function* () {
    const running = new Set<string>()
    const slow = (name: string) =>
      Tool.make(name, {
        contract: Contract.readOnly,
        handler: () =>
          Effect.ensuring(
            Effect.andThen(
              Effect.sync(() => running.add(name)),
              Effect.never
            ),
            Effect.sync(() => running.delete(name))
          )
      })
    const script = [[{ call: "early" }], "A", [{ call: "late" }], "B"]
    const model = ScriptedModel.layer((_, n) => script[n - 1] ?? [...running].join())
    const chat = yield* Effect.provide(
      Chat.make({
        host: Chat.local(SqliteLog.make(":memory:"), { drain: 10 }),
        tools: [],
        background: [slow("early"), slow("late")]
      }),
      model
    )
    yield* turn(chat, chat.send("c", "One"), "A")
    yield* turn(chat, chat.send("c", "Two"), "B")
    while (running.size < 2) yield* Effect.sleep(10)
    const events = yield* turn(chat, chat.regenerate("c"), "early")
    assert.deepInclude(events.findLast((event) => event._tag === "Message")!.call, {
      tool: "late",
      outcome: "Cancelled"
    })
  })
)
