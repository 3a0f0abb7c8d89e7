/**
 * An agent that runs in a tool of another one.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { LanguageModel } from "effect/ai"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { suspendedBy, textOf } from "./chats.ts"
import { calls, resultsOf } from "./support.ts"

describe("an agent in a tool", () => {
  it.effect("may work for longer than the timeout of the tool, as long as something happens", () =>
    Effect.gen(function* () {
      const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.succeed("a page") })
      const reads = Array.from({ length: 9 }, () => ({ calls: [{ call: "read" }], after: "20 seconds" as const }))
      const researcher = ScriptedModel.layer([...reads, { text: "Nine pages read.", after: "90 seconds" }])
      const research = Effect.provide(Agent.run({ prompt: "Read nine pages", tools: [Read] }), researcher)
      const Research = Tool.make("research", {
        contract: Contract.readOnly,
        handler: () => Effect.map(Effect.orDie(research), (end) => (end._tag === "Answered" ? end.text : end._tag))
      })
      const model = ScriptedModel.layer([calls(["1", "research"]), "Done."])
      const fiber = yield* Effect.forkChild(Effect.provide(Agent.run({ prompt: "Research", tools: [Research] }), model))
      for (let i = 0; i < 30; i++) yield* TestClock.adjust("10 seconds")
      assert.strictEqual(resultsOf(yield* Fiber.join(fiber))["1"]!.result, "Nine pages read.")
    })
  )

  it.effect("outlasts both timeouts while its model writes, but not when the model falls silent", () =>
    Effect.gen(function* () {
      const think = (timeout: number, rest: Stream.Stream<never>) =>
        Effect.gen(function* () {
          const parts = Stream.fromIterable([
            { type: "reasoning-start", id: "r" } as const,
            ...Array.from({ length: 20 }, () => ({ type: "reasoning-delta", id: "r", delta: "hm" }) as const),
            { type: "reasoning-end", id: "r" } as const,
            { type: "text-start", id: "t" } as const,
            { type: "text-delta", id: "t", delta: "Done." } as const,
            { type: "text-end", id: "t" } as const,
            { type: "finish", reason: "stop", usage: { inputTokens: {}, outputTokens: {} } } as const
          ]).pipe(
            Stream.rechunk(1),
            Stream.tap(() => Effect.sleep("1 second")),
            Stream.concat(rest)
          )
          const slow = yield* LanguageModel.make({ generateText: () => Effect.never, streamText: () => parts })
          const inner = Agent.run({ prompt: "Think", tools: [], model: { timeout: "4 seconds", retries: 0 } }).pipe(
            Effect.provideService(LanguageModel.LanguageModel, slow),
            Effect.map(({ _tag }) => _tag),
            Effect.orDie
          )
          const Think = Tool.make("think", { contract: Contract.readOnly, timeout, handler: () => inner })
          const model = ScriptedModel.layer([calls(["1", "think"]), "Done."])
          const fiber = yield* Effect.forkChild(Effect.provide(Agent.run({ prompt: "go", tools: [Think] }), model))
          for (let i = 0; i < 60; i++) yield* TestClock.adjust("1 second")
          return resultsOf(yield* Fiber.join(fiber))["1"]!.result
        })
      assert.strictEqual(yield* think(3_000, Stream.empty), "Answered")
      assert.strictEqual(yield* think(30_000, Stream.never), "ModelFailed")
    })
  )

  it.effect(
    "suspends its caller while it waits for an approval, shows the question in each process, and both go on from there",
    () =>
      Effect.gen(function* () {
        const done: Array<string> = []
        const act = (name: string, options: { readonly approval?: "always" } = {}) =>
          Tool.make(name, {
            contract: Contract.make({ effect: "additive" }),
            handler: () => Effect.sync(() => void done.push(name)),
            ...options
          })
        const writer = ScriptedModel.make([calls(["1", "draft"]), calls(["2", "send"]), "Sent."])
        const tools = [act("draft"), act("send", { approval: "always" })]
        const write = Effect.provide(Agent.run({ prompt: "Write to everybody", tools }), writer.layer)
        const Writer = Tool.make("writer", {
          contract: Contract.make({ effect: "additive", commit: "marked" }),
          handler: () => Effect.map(Effect.orDie(write), ({ _tag }) => _tag)
        })
        const model = ScriptedModel.make([calls(["1", "writer"]), "Done."])
        const log = Log.memory()
        const chat = Session.run(Agent.run({ prompt: "Have it written", tools: [Writer] }), { id: "c", log }).pipe(
          Effect.provide(model.layer)
        )
        const suspended = yield* Effect.flip(chat)
        assert(suspended._tag === "Suspended")
        assert.deepStrictEqual(done, ["draft"])
        const [question] = suspended.questions
        assert.strictEqual(question!.tool, "send")
        const asked: Array<string> = []
        const shown = Stream.runForEach(Agent.stream({ prompt: "Have it written", tools: [Writer] }), (event) =>
          Effect.sync(() => event._tag === "Asked" && asked.push(`${event.path} ${event.question.id}`))
        )
        yield* Effect.flip(Effect.provide(Session.run(shown, { id: "c", log }), model.layer))
        assert.deepStrictEqual(asked, [`/call_1 ${question!.id}`])
        yield* Session.answer(log, "c", question!.id, true)
        assert.strictEqual(resultsOf(yield* chat)["1"]!.result, "Answered")
        assert.deepStrictEqual(done, ["draft", "send"])
        assert.deepStrictEqual([writer.prompts().length, model.prompts().length], [3, 2])
      })
  )
})

describe("an agent in a tool of a stored session", () => {
  const calling = (tool: string) =>
    ScriptedModel.layer(({ content }) => (content.at(-1)!.role === "user" ? calls(["1", tool]) : "Done."))
  const subAgent = (tools: ReadonlyArray<Tool.Any>, inner: string) =>
    Tool.make("sub", {
      contract: Contract.make({ effect: "additive", commit: "marked" }),
      handler: () =>
        Agent.run({ prompt: "Pay", tools }).pipe(Effect.provide(calling(inner)), Effect.orDie, Effect.asVoid)
    })
  const runIn = (log: Log.Log, options: Agent.Options<ReadonlyArray<Tool.Any>>) =>
    Effect.provide(Session.run(Agent.run(options), { id: "s", log }), calling("sub"))
  const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler: () => Effect.void })

  it.effect("continues without a tool that it was waiting for", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* Agent.send(log, "s", "Pay")
      suspendedBy(yield* Effect.flip(runIn(log, { chat: true, tools: [subAgent([Pay], "pay")] })))
      assert.strictEqual(textOf(yield* runIn(log, { chat: true, tools: [subAgent([], "pay")] })), "Done.")
      assert.deepStrictEqual(
        (yield* Session.questions(log, "s")).map(({ state }) => state),
        ["withdrawn"]
      )
    })
  )

  it.effect("needs no approval to call its model", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const run = runIn(log, { prompt: "Pay", tools: [subAgent([Pay], "pay")], fanout: { approval: "always" } })
      for (const tool of ["sub", "pay"]) {
        const [question] = suspendedBy(yield* Effect.flip(run))
        assert.strictEqual(question!.tool, tool)
        yield* Session.answer(log, "s", question!.id, true)
      }
      assert.strictEqual(textOf(yield* run), "Done.")
    })
  )
})
