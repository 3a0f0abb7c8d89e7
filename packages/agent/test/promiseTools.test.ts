/**
 * Tools of `@toolscope/promise` need no cast in an agent, and require no services.
 */
import { assert, expectTypeOf, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import { contract, tool } from "@toolscope/promise"
import type { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"

const greet = tool({ name: "greet", contract: contract.readOnly, execute: () => "hello" })
const wave = tool({ name: "wave", contract: contract.readOnly, execute: () => "waved" })

it.effect("an agent runs a promise tool", () =>
  Effect.gen(function* () {
    const tools = [greet, Agent.asTool("helper", { tools: [greet] }), Agent.loader("more", { tools: [wave] })]
    const model = ScriptedModel.layer([[{ call: "greet" }], "Done."])
    const { history } = yield* Effect.provide(Agent.run({ prompt: "Hi", tools }), model)
    assert.include(JSON.stringify(history), "hello")

    const chats = Chat.layer({ host: Chat.local(SqliteLog.make(":memory:")), tools: [greet], background: [wave] })
    expectTypeOf(chats).toExtend<Layer.Layer<Chat.Chat, unknown, LanguageModel.LanguageModel>>()
  })
)
