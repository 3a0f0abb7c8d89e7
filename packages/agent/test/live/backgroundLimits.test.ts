/**
 * The limits on the background calls of a chat: its budget, its stops, and the number of calls since a person wrote.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, type Log, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import type { Prompt } from "effect/ai"
import { brief, host, questionIn, until } from "./chats.ts"

const contract = Contract.readOnly

/** Calls the tool that the user names. */
const obedient = () =>
  ScriptedModel.make(({ content }: Prompt.Prompt) => {
    const last = content.at(-1)!
    const said = last.role === "user" ? last.content.at(-1) : undefined
    return said?.type === "text" && /^\w+$/.test(said.text) ? [{ call: said.text }] : "Fine."
  })

/** The events up to the end that follows the next result of a background call. */
const untilReported = Effect.fnUntraced(function* (chat: Chat.Service, all: Array<Chat.Event>) {
  const isReport = (event: Chat.Event) => event._tag === "Message" && event.from === "background"
  all.push(...(yield* Stream.runCollect(Stream.takeUntil(chat.events("c", { after: all.length }), isReport))))
  const report = brief(all).at(-1)!
  all.push(...(yield* until(chat, "Ended", all)))
  return report
})

const spending = (declared: number, spent: number) =>
  Tool.make("render", { contract, cost: { usd: declared }, handler: () => Attempt.spend({ usd: spent }) })
const limits = { session: { budget: { costs: { usd: 10 } } }, model: { charge: () => ({ usd: 0 }) } }

it.live("the chat pays what a background call spent beyond its declared cost", () =>
  Effect.gen(function* () {
    const made = Chat.make({ host, tools: [], background: [spending(2, 9)], ...limits })
    const [chat, all] = [yield* Effect.provide(made, obedient().layer), [] as Array<Chat.Event>]
    yield* chat.send("c", "render")
    yield* untilReported(chat, all)
    yield* chat.send("c", "render")
    assert.match(JSON.stringify((yield* until(chat, "Result", all)).at(-1)), /"isFailure":true.*budget exceeded/)
  })
)

it.live("the chat gets back what a background call did not spend", () =>
  Effect.gen(function* () {
    const made = Chat.make({ host, tools: [], background: [spending(6, 1)], ...limits })
    const [chat, all] = [yield* Effect.provide(made, obedient().layer), [] as Array<Chat.Event>]
    for (let i = 0; i < 3; i++) {
      yield* chat.send("c", "render")
      assert.include(yield* untilReported(chat, all), "Succeeded")
    }
  })
)

it.live("a sub-agent in the background stays within what is left of the chat's budget", () =>
  Effect.gen(function* () {
    const inner = ScriptedModel.make([{ calls: [{ call: "look" }], tokens: { input: 100, output: 0 } }])
    const Look = Tool.make("look", { contract, handler: () => Effect.void })
    const Scout = Agent.asTool("scout", { tools: [Look], languageModel: inner.layer })
    const made = Chat.make({ host, tools: [], background: [Scout], session: { budget: { costs: { tokens: 300 } } } })
    const model = ScriptedModel.layer([[{ call: "scout", params: { task: "Look" } }], "Fine."])
    const [chat, all] = [yield* Effect.provide(made, model), [] as Array<Chat.Event>]
    yield* chat.send("c", "Go")
    yield* untilReported(chat, all)
    assert.lengthOf(inner.prompts(), 3)
    yield* chat.send("c", "And?")
    assert.strictEqual(brief(yield* until(chat, "Ended", all)).at(-1), "Ended BudgetExceeded")
  })
)

it.live("an answer that waits for an approval continues although a background call has used up the budget", () =>
  Effect.gen(function* () {
    const [released, log] = [Deferred.makeUnsafe<void>(), yield* SqliteLog.make(":memory:")]
    const handler = () => Effect.andThen(Deferred.await(released), Attempt.spend({ usd: 50 }))
    const Look = Tool.make("look", { contract, cost: { usd: 1 }, handler: () => Effect.void })
    const Pay = Tool.make("pay", { contract, cost: { usd: 1 }, approval: "always", handler: () => Effect.void })
    const background = [Tool.make("render", { contract, handler })]
    const made = Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [Look, Pay], background, ...limits })
    const model = ScriptedModel.layer([[{ call: "render" }, { call: "look" }], [{ call: "pay" }], "Fine."])
    const chat = yield* Effect.provide(made, model)
    yield* chat.send("c", "Go")
    const asked = yield* until(chat, "Ended")
    yield* Deferred.succeed(released, undefined)
    yield* Effect.repeat(Effect.delay(log.mail("c"), 20), { until: (mail) => mail.length > 0 })
    yield* chat.answer("c", questionIn(asked), true)
    assert.strictEqual(brief(yield* until(chat, "Ended", asked)).at(-1), "Ended Answered")
  })
)

it.live("results of background calls cannot keep a chat running for ever without a person", () =>
  Effect.gen(function* () {
    let calls = 0
    const Poll = Tool.make("poll", { contract, handler: () => Effect.as(Effect.sleep(50), ++calls) })
    const model = ScriptedModel.layer(({ content }) => (content.at(-1)!.role === "tool" ? "Wait." : [{ call: "poll" }]))
    const chat = yield* Effect.provide(Chat.make({ host, tools: [], background: [Poll], maxTurns: 3 }), model)
    let after = 0
    for (const expected of [3, 6]) {
      yield* chat.send("c", "Watch it")
      const isRefusal = (event: Chat.Event) => event._tag === "Result" && event.isFailure
      const seen = yield* Stream.runCollect(Stream.takeUntil(chat.events("c", { after }), isRefusal))
      assert.include(JSON.stringify(seen.at(-1)), "without a message of the user")
      after = (yield* until(chat, "Ended", seen)).at(-1)!.cursor
      assert.strictEqual(calls, expected)
    }
  })
)

it.live("the next message lets the approval of a background call expire", () =>
  Effect.gen(function* () {
    const Pay = Tool.make("pay", { contract, approval: "always", handler: () => Effect.void })
    const made = Chat.make({ host, tools: [], background: [Pay], fanout: { approvalExpires: 500 } })
    const chat = yield* Effect.provide(made, obedient().layer)
    yield* chat.send("c", "pay")
    assert.deepStrictEqual(brief(yield* until(chat, "Asked")).slice(0, 2), ["Message pay", "Called"])
    yield* Effect.sleep(600)
    yield* chat.send("c", "Is it paid?")
    assert.strictEqual(brief(yield* until(chat, "Closed")).at(-1), "Closed expired")
  })
)

it.live("a result that arrives during a stop does not make the model continue", () =>
  Effect.gen(function* () {
    const real = yield* SqliteLog.make(":memory:")
    const [isSending, isMarked] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
    const post = (session: string, mail: Log.Mail) =>
      Effect.gen(function* () {
        if (session === "c" && JSON.stringify(mail).includes("has ended"))
          yield* Effect.andThen(Deferred.succeed(isSending, undefined), Deferred.await(isMarked))
        const isFirst = yield* real.post(session, mail)
        if (mail.question.startsWith("stop ")) yield* Deferred.succeed(isMarked, undefined)
        return isFirst
      })
    const model = ScriptedModel.layer([[{ call: "render" }], "Wait.", { text: "Too late.", after: "1 hour" }])
    const made = Chat.make({
      host: Chat.local(Effect.succeed({ ...real, post })),
      tools: [],
      background: [spending(0, 0)]
    })
    const chat = yield* Effect.provide(made, model)
    yield* chat.send("c", "Go")
    const first = yield* until(chat, "Ended")
    yield* Deferred.await(isSending)
    yield* chat.stop("c")
    assert.strictEqual(brief(yield* until(chat, "Ended", first)).at(-1), "Ended Stopped")
  })
)

it.live("the progress and the span of a background call have the provider's id of that call", () =>
  Effect.gen(function* () {
    const spans: Array<Tracer.Span> = []
    const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]! })
    const Render = Tool.make("render", { contract, handler: () => Attempt.progress({ done: 1, total: 2 }) })
    const made = Effect.provide(Chat.make({ host, tools: [], background: [Render] }), obedient().layer)
    const [chat, all] = [yield* Effect.withTracer(made, tracer), [] as Array<Chat.Event>]
    yield* chat.send("c", "render")
    yield* untilReported(chat, all)
    assert.deepInclude(
      all.find(({ _tag }) => _tag === "Progress"),
      { id: "call_1_1", tool: "render", done: 1, total: 2 }
    )
    const ids = spans
      .filter(({ name }) => name === "execute_tool render")
      .map(({ attributes }) => attributes.get("gen_ai.tool.call.id"))
    assert.deepStrictEqual(ids, ["call_1_1", "call_1_1"])
  })
)

it.live.each([1, 2, 3])("sub-agents in the background count towards a maxDepth of %i", (maxDepth) =>
  Effect.gen(function* () {
    const handsDown = () => ScriptedModel.make([[{ call: "scout", params: { task: "Look" } }], "Fine."])
    const [first, second, third] = [handsDown(), handsDown(), ScriptedModel.make(["Fine."])]
    const Inner = Agent.asTool("scout", { tools: [], languageModel: third.layer })
    const Scout = Agent.asTool("scout", { tools: [Inner], languageModel: second.layer })
    const chat = yield* Effect.provide(Chat.make({ host, tools: [], background: [Scout], maxDepth }), first.layer)
    yield* chat.send("c", "Go")
    yield* untilReported(chat, [])
    assert.lengthOf(
      [first, second, third].filter((model) => model.prompts().length > 0),
      maxDepth
    )
  })
)
