/**
 * Each function of the application throws or stalls, on each way into a chat.
 */
import { assert, describe, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Inbox, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import { brief, eventually, questionIn, rowsOf, until } from "./chats.ts"

const ways = ["a new message", "an owner's yes", "a reviewer's yes", "a background call"] as const

/** Lets 30 seconds pass in one. */
const real = Clock.Clock.defaultValue()
const hurried: Clock.Clock = Object.assign(Object.create(real), {
  sleep: (time: Duration.Duration) => real.sleep(Duration.toMillis(time) === 30_000 ? Duration.seconds(1) : time)
})

const open = Effect.fnUntraced(function* (way: (typeof ways)[number], broken: string, how: string, clock = hurried) {
  const state = { isDown: false, failures: 0, paid: 0 }
  const reach = (name: string): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (name !== broken || !state.isDown) return Effect.void
      state.failures++
      return how === "throws" ? Effect.die(new Error("password=hunter2")) : Effect.never
    })
  const Pay = Tool.make("pay", {
    contract: Contract.irreversible,
    approval: way.endsWith("yes") ? "always" : "never",
    ...(way === "a reviewer's yes" && { approver: "reviewer" as const }),
    handler: () => Effect.sync(() => ++state.paid)
  })
  const isBackground = way === "a background call"
  const model = ScriptedModel.layer(({ content }) => {
    if (content.some(({ role }) => role === "tool"))
      return JSON.stringify(content).match(/"result":1|Succeeded/) ? "Paid." : "Noted."
    state.isDown ||= isBackground
    return [{ call: "pay" }]
  })
  const log = yield* SqliteLog.make(":memory:")
  const chat = yield* Chat.make({
    host: Chat.local(Effect.succeed(log)),
    tools: Effect.as(reach("tools"), isBackground ? [] : [Pay]),
    background: isBackground ? [Pay] : [],
    services: () => Layer.effectDiscard(reach("services")),
    instructions: () => Effect.as(reach("instructions"), "Be brief.")
  }).pipe(Effect.provide([model, Logger.layer([])]), Effect.provideService(Clock.Clock, clock))
  const send = chat.send("c", "Pay", { key: "1" })
  state.isDown = way === "a new message"
  yield* send
  if (way.endsWith("yes")) {
    const question = questionIn(yield* until(chat, "Asked"))
    yield* chat.work()
    state.isDown = true
    yield* chat.answer("c", question, true)
  }
  const shows = (line: string) => eventually(Effect.map(chat.history("c"), (events) => brief(events).includes(line)))
  return { chat, log, send, shows, state }
})

for (const broken of ["services", "tools", "instructions"])
  describe.concurrent(broken, () => {
    for (const how of ["throws", "stalls"])
      for (const way of ways)
        it.live(`${how} at ${way}: the call runs once, and never without what it needs`, () =>
          Effect.gen(function* () {
            const { chat, send, shows, state } = yield* open(way, broken, how)
            if (way === "a new message" || way === "an owner's yes") yield* shows("Ended Failed")
            if (way !== "a new message") yield* eventually(() => state.failures >= 2)
            if (way.endsWith("yes")) yield* shows("Closed answered")
            const needs = { "a background call": ["services"], "a reviewer's yes": ["services", "tools"] }[
              way as string
            ]
            if (needs?.includes(broken) ?? true) assert.strictEqual(state.paid, 0)
            state.isDown = false
            if (way === "a new message") yield* send
            yield* shows("Text Paid.")
            assert.strictEqual(state.paid, 1)
            assert.notInclude(JSON.stringify(yield* chat.history("c")), "hunter2")
          })
        )
  })

describe.concurrent("while the services stall", () => {
  /** No time limit ever ends, so only the stop can. */
  const endless: Clock.Clock = Object.assign(Object.create(real), {
    sleep: (time: Duration.Duration) => (Duration.toMillis(time) === 30_000 ? Effect.never : real.sleep(time))
  })
  for (const way of ways)
    it.live(`a stop after ${way} returns, and the call never runs`, () =>
      Effect.gen(function* () {
        const { chat, state } = yield* open(way, "services", "stalls", endless)
        yield* eventually(() => state.failures > 0)
        yield* chat.stop("c")
        state.isDown = false
        yield* chat.stop("c")
        yield* chat.work()
        assert.strictEqual(state.paid, 0)
        assert.oneOf(brief(yield* chat.history("c")).at(-1), ["Ended Stopped", "Ended Answered"])
      })
    )
})

it.live("a yes that keeps failing goes to the inbox, from which a person can have it carried out", () =>
  Effect.gen(function* () {
    const { log, shows, state } = yield* open("an owner's yes", "services", "throws")
    const rows = rowsOf(log)
    const taken = yield* Effect.repeat(Effect.delay(rows.take("c"), 20), { until: (row) => row !== undefined })
    yield* rows.release({ ...taken, failures: 72 }, 0)
    yield* eventually(Effect.map(rows.read("c"), (row) => row === undefined))
    const [entry] = (yield* Inbox.list(log)).items
    assert.deepInclude(entry, { kind: "stalled", session: "c", tool: "pay", owner: "person", canRetry: true })
    state.isDown = false
    yield* Inbox.retry(log, entry!.id)
    yield* shows("Ended Answered")
    assert.deepStrictEqual([state.paid, (yield* Inbox.list(log)).items], [1, []])
  })
)
