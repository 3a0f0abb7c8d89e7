/**
 * Messages that come while the agent works.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Prompt } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"
import { bank, chatIn, said, suspendedBy, textOf } from "./chats.ts"
import { calls, resultsOf } from "./support.ts"

describe("a message that is sent while the agent works", () => {
  const Search = Tool.make("search", {
    contract: Contract.readOnly,
    handler: () => Effect.as(Effect.sleep("10 seconds"), "3 hotels")
  })

  const during = (script: ScriptedModel.Script, texts: ReadonlyArray<string>, options?: { readonly stop?: boolean }) =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { post, send } = chatIn(log, { tools: [Search] }, ScriptedModel.make(script))
      const fiber = yield* Effect.forkChild(post("Find a hotel"), { startImmediately: true })
      yield* TestClock.adjust("3 seconds")
      for (const text of texts) yield* send(text, options)
      yield* TestClock.adjust("1 minute")
      return yield* Fiber.join(fiber)
    }).pipe(Effect.scoped)

  it.effect("is read with the next results, in order, and stops nothing", () =>
    Effect.gen(function* () {
      const end = yield* during([calls(["1", "search"]), "Done."], ["With breakfast", "And a view"])
      assert.strictEqual(resultsOf(end)["1"]!.result, "3 hotels")
      assert.deepStrictEqual(said(end.history), ["Find a hotel", "(results)", "With breakfast", "And a view", "Done."])
    })
  )

  it.effect("stops the running calls first if its sender says so", () =>
    Effect.gen(function* () {
      const end = yield* during([calls(["1", "search"]), "Done."], ["Not in Rome!"], { stop: true })
      const { message } = resultsOf(end)["1"]!.result
      assert.strictEqual(message, "Stopped: the user has sent a message. Nothing was changed.")
      assert.deepStrictEqual(said(end.history), ["Find a hotel", "(results)", "Not in Rome!", "Done."])
    })
  )

  it.effect("stops nothing if it is sent again", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const script = [calls(["1", "search"]), calls(["2", "search"]), "Done."]
      const { post } = chatIn(log, { tools: [Search] }, ScriptedModel.make(script))
      const fiber = yield* Effect.forkChild(post("Find a hotel"), { startImmediately: true })
      for (const _ of [1, 2]) {
        yield* TestClock.adjust("3 seconds")
        yield* Agent.send(log, "chat-1", "Not in Rome!", { stop: true, key: "request 7" })
      }
      yield* TestClock.adjust("1 minute")
      const end = yield* Fiber.join(fiber)
      assert.strictEqual(resultsOf(end, 2)["2"]!.result, "3 hotels")
      assert.deepStrictEqual(said(end.history), ["Find a hotel", "(results)", "Not in Rome!", "(results)", "Done."])
    }).pipe(Effect.scoped)
  )

  it.effect("stops the model before it makes its calls, if its sender says so", () =>
    Effect.gen(function* () {
      const slow = { calls: [{ id: "1", call: "search" }], after: "5 seconds" as const }
      const end = yield* during([slow, "Done."], ["Not in Rome!"], { stop: true })
      assert.deepStrictEqual([end._tag, end.turns, resultsOf(end)], ["Answered", 1, {}])
    })
  )

  it.effect("stops a call whose approval came after it", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank({ approval: "always" })
      const model = ScriptedModel.make([calls(["1", "pay", { to: "the rent" }]), "Then not."])
      const { post, run, send } = chatIn(log, { tools }, model)
      const [rent] = suspendedBy(yield* Effect.flip(post("Pay the rent")))
      yield* send("No, wait!", { stop: true })
      yield* Session.answer(log, "chat-1", rent!.id, true)
      const end = yield* run
      assert.deepStrictEqual(said(end.history), ["Pay the rent", "(results)", "No, wait!", "Then not."])
      assert.deepStrictEqual(payments, [])
    }).pipe(Effect.scoped)
  )
})

describe("a call that ignores the stop for a message", () => {
  it.effect("holds back later calls until it has ended, also in the next runs of the chat", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank()
      const Mail = Tool.make("mail", {
        contract: Contract.irreversible,
        handler: () => Effect.uninterruptible(Effect.sleep("20 seconds"))
      })
      const model = ScriptedModel.make(({ content }) => {
        const last = said({ content } as Prompt.Prompt).at(-1)!
        return last === "(results)"
          ? "Well."
          : last === "Mail"
            ? calls(["1", "mail"])
            : calls(["1", "pay", { to: last }])
      })
      const { run, send } = chatIn(log, { tools: [...tools, Mail] }, model)
      const outcomes: Array<string> = []
      for (const [text, stop] of [["Mail"], ["the rent", true], ["the gardener"], ["the plumber"]] as const) {
        yield* send(text, { stop: stop === true })
        const fiber = yield* Effect.forkChild(run, { startImmediately: true })
        yield* TestClock.adjust(1_000)
        if (text === "Mail") yield* send("Stop!", { stop: true })
        yield* TestClock.adjust(text === "the gardener" ? "1 minute" : "4 seconds")
        outcomes.push(textOf(yield* Fiber.join(fiber)))
      }
      assert.deepStrictEqual(outcomes, ["Well.", "Well.", "Well.", "Well."])
      assert.deepStrictEqual(
        payments.map(([, to]) => to),
        ["the plumber"]
      )
    }).pipe(Effect.scoped)
  )
})
