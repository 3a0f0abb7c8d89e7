/**
 * Background calls follow the rules for prices and long results.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { calls } from "../support.ts"
import { host } from "./chats.ts"

const eventsUntil = (chat: Chat.Service, isLast: (event: Chat.Event) => boolean) =>
  Effect.andThen(chat.send("c", "Go"), Stream.runCollect(Stream.takeUntil(chat.events("c"), isLast)))

it.live("a long background result loses its middle, which the model can read", () =>
  Effect.gen(function* () {
    const output = `compiling ${"x".repeat(3_000)} warning ${"x".repeat(3_000)} failed`
    const Build = Tool.make("build", { contract: Contract.readOnly, handler: () => Effect.succeed(output) })
    const model = ScriptedModel.layer(({ content }, turn) => {
      const isResult = content.at(-1)!.role === "user" && turn > 1
      if (isResult) return calls(["2", "toolscope_read_more", { id: "background_1", from: 3_000 }])
      return turn === 1 ? calls(["1", "build"]) : "Noted."
    })
    const chat = yield* Effect.provide(
      Chat.make({ host, tools: [], background: [Build], resultLimits: { call: 2_000 } }),
      model
    )
    const events = yield* eventsUntil(chat, (event) => event._tag === "Result" && event.id === "2")
    assert.match(events.findLast((event) => event._tag === "Message")!.text, /^[^x]*compiling .*left out.* failed"}$/s)
    assert.match(events.findLast((event) => event._tag === "Result")!.result as string, /^x+ warning/)
  }).pipe(Effect.scoped)
)

it.live("a sub-agent in the background pays the price of the chat's model", () =>
  Effect.gen(function* () {
    const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.void })
    let reads = 0
    const script = ScriptedModel.layer((prompt, turn) => {
      if (turn === 1) return calls(["1", "study", { task: "Study" }])
      return JSON.stringify(prompt).includes('"Go"') ? "Noted." : (reads++, [{ call: "read" }])
    })
    const options = { host, tools: [], background: [Agent.asTool("study", { tools: [Read] })] }
    const priced = {
      model: { ceiling: { usd: 1 }, charge: () => ({ usd: 1 }) },
      session: { budget: { costs: { usd: 4 } } }
    }
    const chat = yield* Effect.provide(Chat.make({ ...options, ...priced }), script)
    yield* eventsUntil(chat, (event) => event._tag === "Message" && event.from === "background")
    assert.strictEqual(reads, 3)
  }).pipe(Effect.scoped)
)
