/**
 * The `Chat` service beside another one on its log, on a log that fails, and as clients watch it work.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Log, Tool } from "@toolscope/core"
import { extendStore, storeOf } from "@toolscope/core/internal/shared/store"
import { SqliteLog } from "@toolscope/durable"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { LanguageModel, type Response } from "effect/ai"
import { brief, host, rowsOf, slowWriter, until } from "./chats.ts"

const on = (log: Chat.Store, model: Layer.Layer<LanguageModel.LanguageModel>) =>
  Effect.provide(Chat.make({ host: Chat.local(Effect.succeed({ ...log }), { drain: 10 }), tools: [] }), model)

const shown = (events: ReadonlyArray<Chat.Event>) =>
  events.reduce(
    (text, event) => (event._tag === "Discarded" ? "" : text + (event._tag === "Text" ? event.delta : "")),
    ""
  )

it.live("a second service leaves a running answer alone, and can stop it", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const [slow, other] = [slowWriter(), ScriptedModel.make(["Other."])]
    const first = yield* on(log, slow.layer)
    yield* first.send("c", "Dishes?")
    yield* until(first, "Text")
    const second = yield* on(log, other.layer)
    yield* second.stop("c")
    assert.deepStrictEqual(brief(yield* second.history("c")), ["Message Dishes?", "Text lentil soup", "Ended Stopped"])
    assert.lengthOf(other.prompts(), 0)
  })
)

it.live(
  "a service takes over what another has begun since its own start, when that one closes",
  () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const second = yield* on(log, ScriptedModel.layer(["Other."]))
      const scope = yield* Scope.make()
      const first = yield* Scope.provide(on(log, slowWriter().layer), scope)
      yield* first.send("c", "Dishes?")
      yield* until(second, "Text")
      yield* Scope.close(scope, Exit.void)
      assert.strictEqual(shown(yield* until(second, "Ended")), "Other.")
    }),
  20_000
)

it.live("a service that was taken for dead adds nothing to the answer of its successor", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const slow = slowWriter()
    const first = yield* on(log, slow.layer)
    yield* first.send("c", "Dishes?")
    yield* until(first, "Text")
    yield* rowsOf(log).expire([(yield* rowsOf(log).read("c"))!.holder!], 0)
    const second = yield* on(log, ScriptedModel.layer(["Other."]))
    const answered = yield* until(second, "Ended")
    yield* slow.release
    yield* Effect.sleep(300)
    assert.deepStrictEqual([shown(answered), yield* second.history("c")], ["Other.", answered])
  })
)

it.live(
  "an event is stored once if the reply of the database is lost",
  () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      let losses = 0
      const lost = Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: new Error("reset") }) }))
      const post: typeof log.post = (session, mail) =>
        Effect.tap(log.post(session, mail), () =>
          JSON.stringify(mail).includes('"Text"') && losses++ === 0 ? lost : Effect.void
        )
      const chat = yield* on({ ...log, post }, ScriptedModel.layer(["100"]))
      yield* chat.send("c", "What do I owe?")
      assert.deepStrictEqual(brief(yield* until(chat, "Ended")), [
        "Message What do I owe?",
        "Text 100",
        "Ended Answered"
      ])
    }),
  20_000
)

it.live(
  "so are events that share a statement",
  () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      let losses = 0
      const lost = Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: new Error("reset") }) }))
      const all = (session: string, mail: readonly [Log.Mail, ...Array<Log.Mail>]) =>
        Effect.tap(storeOf(log).postAll!(session, mail), () => (losses++ === 0 ? lost : Effect.void))
      const host = Chat.local(Effect.succeed(extendStore({ ...log }, { postAll: all })))
      const model = ScriptedModel.layer([[{ call: "crawl" }, { call: "crawl" }], "Done."])
      const chat = yield* Effect.provide(Chat.make({ host, tools: [Crawl] }), model)
      yield* chat.send("c", "Go")
      const events = brief(yield* until(chat, "Ended")).filter((tag) => tag !== "Settled")
      assert.deepStrictEqual(events, [
        "Message Go",
        "Called",
        "Called",
        "Result",
        "Result",
        "Text Done.",
        "Ended Answered"
      ])
      assert.isAbove(losses, 1)
    }),
  20_000
)

it.live("idle followers read nothing, and still learn of another service's events and deletions", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    let reads = 0
    const mail: typeof log.mail = (session) =>
      Effect.suspend(() => ((reads += Number(session.startsWith("c#"))), log.mail(session)))
    const [idle, busy] = [
      yield* on({ ...log, mail }, ScriptedModel.layer([])),
      yield* on(log, ScriptedModel.layer(["Hi."]))
    ]
    const followed = yield* Effect.forkChild(Stream.runCollect(idle.events("c")))
    yield* Effect.sleep(900)
    assert.strictEqual(reads, 2)
    yield* busy.send("c", "Hello")
    const events = yield* until(idle, "Ended")
    yield* Effect.sleep(300)
    yield* busy.delete("c")
    assert.includeDeepMembers(yield* Fiber.join(followed), events)
  })
)

it.live("clients see a call while its arguments are written, and the tokens at the end", () =>
  Effect.gen(function* () {
    const written = Deferred.makeUnsafe<void>()
    const parts = (...all: ReadonlyArray<object>) =>
      Stream.fromIterable(all as ReadonlyArray<Response.StreamPartEncoded>)
    const finish = {
      type: "finish",
      reason: "tool-calls",
      usage: { inputTokens: { total: 3 }, outputTokens: { total: 4 } }
    }
    const rest = parts({ type: "tool-params-delta", id: "w", delta: "}" }, { type: "tool-params-end", id: "w" }, finish)
    const streamText = () =>
      Stream.concat(
        parts(
          { type: "tool-params-start", id: "w", name: "write" },
          { type: "tool-params-delta", id: "w", delta: "{" }
        ),
        Stream.unwrap(Effect.as(Deferred.await(written), rest))
      )
    const model = Layer.effect(
      LanguageModel.LanguageModel,
      LanguageModel.make({ generateText: () => Effect.never, streamText })
    )
    const Write = Tool.make("write", { contract: Contract.irreversible, handler: () => Effect.void })
    const chat = yield* Effect.provide(Chat.make({ host, tools: [Write], maxTurns: 1 }), model)
    yield* chat.send("c", "Write")
    assert.deepInclude((yield* until(chat, "Writing")).at(-1), { id: "w", tool: "write" })
    yield* Deferred.succeed(written, undefined)
    const events = yield* until(chat, "Ended")
    assert.strictEqual(events.map((event) => (event._tag === "Writing" ? event.delta : "")).join(""), "{}")
    assert.deepInclude(events.at(-1), { tokens: { input: 3, output: 4 } })
  })
)

const Crawl = Tool.make("crawl", {
  contract: Contract.readOnly,
  handler: () => Effect.succeed({ pin: "1234" }),
  toModelOutput: () => "three pages"
})

it.live("a call is shown as it ends, as the model will read it", () =>
  Effect.gen(function* () {
    const Render = Tool.make("render", { contract: Contract.readOnly, handler: () => Effect.never })
    const chat = yield* Effect.provide(
      Chat.make({ host, tools: [Crawl, Render] }),
      ScriptedModel.layer([[{ call: "crawl" }, { call: "render" }]])
    )
    yield* chat.send("c", "Go")
    assert.deepInclude((yield* until(chat, "Settled")).at(-1), {
      id: "call_1_1",
      outcome: "Succeeded",
      result: "three pages"
    })
    yield* chat.stop("c")
  })
)

const Study = Agent.asTool("study", { tools: [Crawl] })
const study = [[{ call: "study", params: { task: "Batteries" } }]]
for (const [name, options, script] of [
  ["a sub-agent", { tools: [Study] }, [...study, [{ call: "crawl" }]]],
  [
    "a program",
    { tools: [Crawl], code: CodeMode.tool },
    [[{ call: "run_code", params: { code: "await tools.crawl({})" } }]]
  ],
  ["a plan", { tools: [Crawl], strict: false }, [[{ call: "fanout", params: { plan: { call: "crawl" } } }]]],
  [
    "a background call",
    {
      tools: [],
      background: [
        Agent.asTool("study", { tools: [Crawl], languageModel: ScriptedModel.layer([[{ call: "crawl" }], "Ok."]) })
      ]
    },
    study
  ]
] as const)
  it.live(`clients see the calls inside ${name}, without their values`, () =>
    Effect.gen(function* () {
      const chat = yield* Effect.provide(
        Chat.make({ host, ...(options as unknown as { tools: [] }) }),
        ScriptedModel.layer([...script, "Done."])
      )
      yield* chat.send("c", "Go")
      const isLast = (event: Chat.Event) => event._tag === "Inner" && event.state !== "Running"
      const events = yield* Stream.runCollect(Stream.takeUntil(chat.events("c"), isLast))
      const inner = events.flatMap((event) =>
        event._tag === "Inner" ? `${event.id} ${event.tool} ${event.state}` : []
      )
      assert.deepStrictEqual(inner, ["call_1_1 crawl Running", "call_1_1 crawl Succeeded"])
      assert.notInclude(JSON.stringify(yield* until(chat, "Ended")), "1234")
    })
  )
