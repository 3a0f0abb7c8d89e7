/**
 * A random chat over several processes: messages come at any time, some of them stop the running calls, people approve or deny, and processes die or
 * hand the chat over. Afterwards, we compare what the model was told with what was paid.
 */
import { assert } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import type * as End from "@toolscope/agent/End"
import { Commit, Contract, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import type { Prompt } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"
import { callsIn, resultsIn } from "./support.ts"

/** Returns whole numbers below a limit. */
const randomOf = (seed: number) => {
  let state = seed * 2654435761
  return (below: number): number => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}

const textsOf = (messages: ReadonlyArray<Prompt.Message>): ReadonlyArray<string> =>
  messages.flatMap((message) =>
    message.role === "user" ? message.content.flatMap((part) => (part.type === "text" ? [part.text] : [])) : []
  )

/** Pays for each message since its last answer. A stop that comes before any text leaves several messages in a row. */
const payer = () =>
  ScriptedModel.make(({ content }) => {
    const unanswered = content.slice(content.findLastIndex(({ role }) => role !== "user") + 1)
    const calls = textsOf(unanswered).map((to) => ({ id: "pay:0", call: "pay", params: { to } }))
    return { calls, text: calls.length === 0 ? "Paid." : "", after: 10 }
  })

/** A process whose next run ends before it could store a tick. It keeps its bookmarks, as it would after a failure of the log. */
const processOf = (memory: Log.Log) => {
  let run = { left: 0, skips: 0 }
  const mortal = (opened: Log.Opened): Log.Opened => {
    const own = run
    return {
      ...opened,
      append: (tick) => {
        if (own.left > 0) opened.append(tick)
        own.left = own.left > 0 ? own.left - 1 : -1
      },
      flush: Effect.suspend(() => (own.left < 0 ? Effect.never : opened.flush))
    }
  }
  const without = (id: string, gap: Log.Gap) => (run.skips++, Effect.map(memory.open.without!(id, gap), mortal))
  const log: Log.Log = {
    ...memory,
    open: Object.assign((id: string) => Effect.map(memory.open(id), mortal), { without })
  }
  return (tick: number) => {
    const own = (run = { left: tick, skips: 0 })
    return { log, hasEnded: () => own.left < 0, skips: () => own.skips }
  }
}

/** Lives until every message has its answer. Returns how many runs began at a bookmark. */
export const live = (seed: number): Effect.Effect<number> =>
  Effect.gen(function* () {
    const random = randomOf(seed)
    const memory = Log.memory()
    const paid = new Map<string, string>()
    const Pay = Tool.make("pay", {
      parameters: Schema.Struct({ to: Schema.String }),
      contract: Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" }),
      ...(random(2) === 0 ? { approval: "always" as const } : {}),
      handler: ({ to }) => {
        const pay = (key: string) =>
          Effect.delay(
            Effect.sync(() => void paid.set(key, to)),
            random(30)
          )
        return Effect.delay(Commit.run(pay), random(30))
      }
    })
    const model = payer()
    const sent: Array<string> = []
    const total = 4 + random(4)
    const processes = [processOf(memory), processOf(memory)]
    let skipped = 0
    const agent = Effect.provide(
      Agent.run({ chat: true, tools: [Pay], session: { budget: { calls: 1_000, costs: { tokens: 100_000 } } } }),
      model.layer
    )
    const at = `seed ${seed}`
    let end: End.End | undefined
    for (let lives = 0; lives < 90 && (end === undefined || textsOf(end.history.content).length < total); lives++) {
      // mostly the first lasting process, but also the second or a new one
      const process = processes[Math.max(0, random(8) - 5)] ?? processOf(memory)
      const { hasEnded, log, skips } = process(lives > 40 ? Infinity : random(40))
      const options = { id: "chat", log, onInterrupt: "handOver", ifRunning: "takeOver", drain: random(50) } as const
      const fiber = yield* Effect.forkDetach(Session.run(agent, options))
      for (let i = 0; i < 6; i++) {
        if (sent.length < total && random(4) === 0) {
          const text = `m${sent.length + 1}`
          sent.push(text)
          yield* Effect.orDie(Agent.send(memory, "chat", text, { stop: random(3) === 0 }))
        }
        yield* TestClock.adjust(random(40))
      }
      if (random(4) === 0 && !hasEnded()) fiber.interruptUnsafe()
      yield* TestClock.adjust("20 seconds")
      for (const { id, state } of yield* Effect.orDie(Session.questions(memory, "chat")))
        if (state === "open" && random(3) > 0) yield* Effect.ignore(Session.answer(memory, "chat", id, random(5) > 0))
      const exit = fiber.pollUnsafe()
      skipped += skips()
      if (hasEnded()) continue
      assert(exit !== undefined, `${at} hangs`)
      if (Exit.isSuccess(exit)) end = exit.value
    }
    assert(end !== undefined, `${at} has no answer`)
    assert.deepStrictEqual(textsOf(end.history.content), sent, at)
    const ends = yield* Effect.forEach([...processes, processOf(memory)], (process) =>
      Effect.orDie(Session.run(agent, { id: "chat", log: process(Infinity).log, ifRunning: "takeOver" }))
    )
    for (const one of ends) assert.deepStrictEqual(one, ends.at(-1), `${at}: a bookmark differs from a replay`)
    const results = resultsIn(end.history)
    assert.deepStrictEqual(
      results.map(({ id }) => id),
      callsIn(end.history),
      at
    )
    const payments = [...paid.values()]
    assert.strictEqual(new Set(payments).size, payments.length, `${at}: paid twice`)
    // the calls are in the order of the messages
    results.forEach(({ isFailure, result }, i) => {
      if (!isFailure) assert.include(payments, sent[i], at)
      else if (String(result.message).includes("Nothing was changed")) assert.notInclude(payments, sent[i], at)
    })
    return skipped
  })
