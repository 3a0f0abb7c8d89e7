/**
 * Chats whose process ends, or is interrupted.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Log, Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Prompt } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"
import { bank, chatIn, mortal, payer, said } from "./chats.ts"

describe("a chat", () => {
  it.effect("answers the message of its caller, also if an earlier answer was left unfinished", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const model = ScriptedModel.make(({ content }) => ({
        text: `About ${said({ content } as Prompt.Prompt).at(-1)}`,
        after: "1 second"
      }))
      const { send } = chatIn(log, { tools: [] }, model)
      const run = Effect.provide(
        Session.run(Agent.run({ chat: true, tools: [] }), { id: "chat-1", log, onInterrupt: "handOver" }),
        model.layer
      )
      yield* send("the rent")
      const first = yield* Effect.forkChild(run, { startImmediately: true })
      yield* TestClock.adjust(500)
      const stopped = yield* Effect.forkChild(Fiber.interrupt(first), { startImmediately: true })
      yield* TestClock.adjust("1 minute")
      yield* Fiber.join(stopped)
      yield* send("the garden")
      const second = yield* Effect.forkChild(run, { startImmediately: true })
      yield* TestClock.adjust("1 minute")
      const { history } = yield* Fiber.join(second)
      assert.strictEqual(said(history).at(-1), "About the garden")
      assert.strictEqual(said(history)[0], "the rent")
    }).pipe(Effect.scoped)
  )

  it.effect("goes on after an interruption at any moment", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      for (let at = 0, isOver = false; !isOver; at++) {
        const id = `chat-${at}`
        const { payments, tools } = bank()
        let left = at
        const log: Log.Log = {
          ...memory,
          open: (session) =>
            Effect.map(memory.open(session), (opened) => ({
              ...opened,
              flush: Effect.suspend(() => (left-- === 0 ? Effect.delay(opened.flush, "1 second") : opened.flush))
            }))
        }
        const run = Effect.provide(Session.run(Agent.run({ chat: true, tools }), { id, log }), payer().layer)
        yield* Agent.send(log, id, "the rent")
        const first = yield* Effect.forkChild(run, { startImmediately: true })
        yield* TestClock.adjust(500)
        isOver = left >= 0
        left = -1
        const stopped = yield* Effect.forkChild(Fiber.interrupt(first), { startImmediately: true })
        yield* TestClock.adjust("1 minute")
        yield* Fiber.join(stopped)
        yield* Agent.send(log, id, "the gardener")
        const { history } = yield* run
        assert.strictEqual(said(history)[0], "the rent", `interrupted at ${at}`)
        assert.strictEqual(said(history).at(-1), "Paid.", `interrupted at ${at}`)
        assert.include([...new Map(payments).values()], "the gardener", `interrupted at ${at}`)
      }
    })
  )

  it.effect("loses and repeats nothing, wherever its process ends", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      let boundaries = 0
      for (let at = 0, isOver = false; !isOver; at++) {
        const id = `chat-${at}`
        const { payments, tools } = bank()
        const model = payer()
        const { log, process } = mortal(memory, at)
        const run = Effect.provide(
          Session.run(Agent.run({ chat: true, tools }), { id, log, ifRunning: "takeOver" }),
          model.layer
        )
        for (const text of ["the rent", "the gardener"]) {
          yield* Agent.send(log, id, text)
          const fiber = yield* Effect.forkDetach(run)
          yield* TestClock.adjust("1 second")
          if (!process.hasEnded) continue
          assert.isUndefined(fiber.pollUnsafe())
          process.hasEnded = false
          boundaries++
          yield* run
        }
        const end = yield* run
        assert.deepStrictEqual(
          said(end.history),
          ["the rent", "(results)", "Paid.", "the gardener", "(results)", "Paid."],
          `ended before tick ${at}`
        )
        assert.deepStrictEqual([...new Map(payments).values()], ["the rent", "the gardener"], `ended before tick ${at}`)
        isOver = process.left >= 0
      }
      assert.isAbove(boundaries, 10)
    })
  )

  for (const next of ["the same", "another"])
    it.effect(`loses and repeats nothing if a run that began at a bookmark ends, and ${next} process continues`, () =>
      Effect.gen(function* () {
        const names = ["a", "b", "c", "d", "e"]
        let boundaries = 0
        for (let at = 0, isOver = false; !isOver; at++) {
          const memory = Log.memory()
          const { payments, tools } = bank()
          const { log, process } = mortal(memory, Infinity)
          const { post } = chatIn(log, { tools })
          for (const name of names.slice(0, 3)) yield* post(name)
          const runIn = (log: Log.Log) =>
            Effect.provide(
              Session.run(Agent.run({ chat: true, tools }), { id: "chat-1", log, ifRunning: "takeOver" }),
              payer().layer
            )
          process.left = at
          yield* Agent.send(log, "chat-1", "d")
          yield* Effect.forkDetach(runIn(log))
          yield* TestClock.adjust("1 second")
          isOver = !process.hasEnded
          Object.assign(process, { left: Infinity, hasEnded: false })
          yield* runIn(next === "another" ? { ...memory } : log)
          yield* Agent.send(log, "chat-1", "e")
          const { history } = yield* runIn(log)
          const expected = names.flatMap((name) => [name, "(results)", "Paid."])
          assert.deepStrictEqual(said(history), expected, `ended before tick ${at}`)
          assert.deepStrictEqual([...new Map(payments).values()], names, `ended before tick ${at}`)
          boundaries++
        }
        assert.isAbove(boundaries, 5)
      })
    )
})
