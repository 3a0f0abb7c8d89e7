/**
 * Results that do not fit the model's context: who cuts them, who fails, and what shows a cut.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import type * as End from "@toolscope/agent/End"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { AiError } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { chatIn } from "./chats.ts"
import { refusal } from "./runCalls/mailroom.ts"

const List = Tool.make("list", { contract: Contract.readOnly, handler: () => Effect.succeed("invoice ".repeat(300)) })
const tools = [List]
const tooLong = refusal("the prompt is too long")
const overflowing: ScriptedModel.Script = [[{ call: "list" }], tooLong, "Ten."]
const advice = 'resultLimits: { onOverflow: "cut" }'

const count = (options: object, script = overflowing) =>
  Effect.provide(Agent.run({ prompt: "Count", tools, ...options }), ScriptedModel.layer(script))

const messageOf = (end: End.End): string => (end._tag === "ModelFailed" ? end.error.message : end._tag)

describe("a run", () => {
  it.effect("fails with the provider's words, and names the option", () =>
    Effect.gen(function* () {
      const end = yield* count({})
      expect(end).toMatchObject({ _tag: "ModelFailed", error: { reason: { _tag: "InvalidRequestError" } } })
      assert.include(messageOf(end), "the prompt is too long")
      assert.include(messageOf(end), advice)
      assert.notProperty(end, "hasCutResults")
    })
  )

  it.effect("keeps the kind of the provider's error", () =>
    Effect.gen(function* () {
      const reason = new AiError.InternalProviderError({ description: "exceeds the context size" })
      const fail = AiError.make({ module: "model", method: "ask", reason })
      const end = yield* count({ model: { retries: 0 } }, [[{ call: "list" }], { fail }])
      expect(end).toMatchObject({ error: { module: "model", reason: { _tag: "InternalProviderError" } } })
      assert.include(messageOf(end), advice)
    })
  )

  it.effect.each([
    ["has no result to cut", {}, [tooLong]],
    ["is refused for another cause", {}, [[{ call: "list" }], refusal("no such model")]],
    ["has no limits", { resultLimits: { call: Infinity, turn: Infinity, onOverflow: "cut" } }, overflowing]
  ] as const)("fails without that advice if it %s", ([, options, script]) =>
    Effect.map(count(options, script), (end) => {
      assert.strictEqual(end._tag, "ModelFailed")
      assert.notInclude(messageOf(end), "onOverflow")
    })
  )

  it.effect("cuts on request, and its end shows that", () =>
    Effect.gen(function* () {
      const resultLimits = { onOverflow: "cut" } as const
      expect(yield* count({ resultLimits })).toMatchObject({ text: "Ten.", hasCutResults: true })
      const events = Stream.runCollect(Agent.make("counter", { tools, resultLimits }).stream("Count"))
      const output = (yield* Effect.provide(events, ScriptedModel.layer(overflowing))).at(-1)
      expect(output).toMatchObject({ _tag: "Output", hasCutResults: true })
    })
  )

  it.effect("shows no cut for a result that only the limits have shortened", () =>
    Effect.map(count({ resultLimits: { call: 500, onOverflow: "cut" } }, [[{ call: "list" }], "Ten."]), (end) =>
      assert.notProperty(end, "hasCutResults")
    )
  )

  it.effect("refuses an unknown value", () =>
    Effect.map(Effect.flip(count({ resultLimits: { onOverflow: "throw" } })), ({ message }) =>
      assert.include(message, 'resultLimits.onOverflow must be "cut" or "fail"')
    )
  )
})

it.effect("a job stores no answer from a cut list, so a larger model can continue it", () =>
  Effect.gen(function* () {
    const job = Session.run(Agent.make("counter", { tools }).run("Count"), { id: "job", log: Log.memory() })
    const failure = yield* Effect.flip(Effect.provide(job, ScriptedModel.layer(overflowing)))
    assert.include(failure.message, advice)
    assert.strictEqual(yield* Effect.provide(job, ScriptedModel.layer(["Thirty."])), "Thirty.")
  })
)

describe("a chat", () => {
  const cutting = { tools, resultLimits: { onOverflow: "cut" } } as const

  it.effect("cuts on request, and only the end of that reply shows it, also when it comes from the log", () =>
    Effect.gen(function* () {
      const chat = chatIn(Log.memory(), cutting, ScriptedModel.make([...overflowing, "Bye."]))
      const ends = [yield* chat.post("Count"), yield* chat.run, yield* chat.run]
      ends.push(yield* chat.post("Thanks"), yield* chat.run)
      expect(ends.map((end) => end.hasCutResults)).toEqual([true, true, true, undefined, undefined])
    })
  )

  it.effect("lets the model read the rest in a later reply", () =>
    Effect.gen(function* () {
      const list = [{ call: "list", id: "all" }]
      const readMore = [{ call: "toolscope_read_more", params: { id: "all-cut", from: 2_000 } }]
      const chat = chatIn(Log.memory(), cutting, ScriptedModel.make([list, tooLong, "Ten.", readMore, "Thirty."]))
      yield* chat.post("Count")
      const { history } = yield* chat.post("Read the rest")
      expect(history.content.at(-2)).toMatchObject({ content: [{ name: "toolscope_read_more", isFailure: false }] })
    })
  )

  const perMinute = {
    fail: AiError.make({
      module: "model",
      method: "Request too large for gpt-4o on tokens per min (TPM): Limit 300, Requested 900",
      reason: new AiError.RateLimitError({})
    })
  }
  it.effect.each([
    ["its context", tooLong],
    ["its tokens per minute", perMinute]
  ] as const)("fails by default for results beyond %s, and answers the next message without them", ([, refused]) =>
    Effect.gen(function* () {
      const model = ScriptedModel.make([[{ call: "list" }], refused, refused, "Hello."])
      const chat = chatIn(Log.memory(), { tools, model: { retries: 0 } }, model)
      assert.include(messageOf(yield* chat.post("Count")), advice)
      expect(yield* chat.post("Hello")).toMatchObject({ _tag: "Answered", text: "Hello." })
      assert.notInclude(JSON.stringify(model.prompts().at(-1)), "invoice")
    })
  )

  it.effect("shows the cut in its event Ended", () =>
    Effect.gen(function* () {
      const service = Chat.make({ host: Chat.local(SqliteLog.make(":memory:")), ...cutting })
      const chat = yield* Effect.provide(service, ScriptedModel.layer(overflowing))
      yield* chat.send("7", "Count")
      const events = yield* Stream.runCollect(Stream.takeUntil(chat.events("7"), ({ _tag }) => _tag === "Ended"))
      expect(events.at(-1)).toMatchObject({ end: "Answered", hasCutResults: true })
    })
  )

  it.effect.each([
    ["fails by default", {}, "onOverflow"],
    ["cuts on request", { resultLimits: { onOverflow: "cut" } }, "Ten."]
  ] as const)("leaves the choice to its sub-agent, which %s", ([, options, result]) =>
    Effect.gen(function* () {
      const Counter = Agent.make("counter", { tools, languageModel: ScriptedModel.layer(overflowing), ...options })
      const model = ScriptedModel.make([[{ call: "counter", params: { task: "Count" } }], "Done."])
      const { history } = yield* chatIn(Log.memory(), { tools: [Counter] }, model).post("Count")
      assert.include(JSON.stringify(history.content.find(({ role }) => role === "tool")), result)
    })
  )
})
