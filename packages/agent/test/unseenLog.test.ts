/**
 * A service may have built the layer of a log that its running loop cannot see.
 */
import { assert, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Ai from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"

const model = () => ScriptedModel.layer([[{ call: "pay" }], "Done."])
const loops = {
  "an agent": (contract: Contract.Contract) =>
    Agent.make("clerk", { tools: [Tool.make("pay", { contract, handler: () => Effect.void })] }).run("Pay"),
  "a loop under runCalls": (contract: Contract.Contract) => {
    const Kit = Ai.Toolkit.make(Ai.Tool.make("pay").annotate(AiTools.Contract, contract))
    const loop = Ai.LanguageModel.generateText({ prompt: "Pay", toolkit: Kit }).pipe(AiTools.runCalls())
    return Effect.provide(loop, Kit.toLayer({ pay: () => Effect.void }))
  },
  "a guarded toolkit": (contract: Contract.Contract) => {
    const Kit = Ai.Toolkit.make(Ai.Tool.make("pay").annotate(AiTools.Contract, contract))
    const handlers = Kit.toLayer({ pay: () => Effect.void }).pipe(AiTools.guarded(Kit))
    return Effect.provide(Ai.LanguageModel.generateText({ prompt: "Pay", toolkit: Kit }), handlers)
  }
}

type Run = Effect.Effect<unknown, unknown, any>

const stored = SqliteLog.layer(":memory:")
const hidden = Effect.provide(Layer.provide(Layer.empty, stored))
const cases: Record<string, readonly [number, Contract.Contract, (run: Run) => Run]> = {
  "a hidden log": [1, Contract.request(), hidden],
  "a provided log": [0, Contract.request(), Effect.provide(stored)],
  "a log that was closed before": [0, Contract.request(), (run) => Effect.andThen(hidden(Effect.void), run)],
  "memory beside a hidden log": [0, Contract.request(), (run) => hidden(Effect.provide(run, Log.layerMemory))],
  "a job": [0, Contract.request(), (run) => hidden(Session.run(Effect.asVoid(run), { id: "job", log: Log.memory() }))],
  "a read": [0, Contract.readOnly, hidden],
  "a write that is safe to repeat": [0, Contract.idempotent, hidden]
}

for (const [loop, makeLoop] of Object.entries(loops))
  for (const [name, [warnings, contract, around]] of Object.entries(cases))
    it.effect(`${loop} with ${name} gives ${warnings} warnings`, () =>
      Effect.gen(function* () {
        const lines: Array<string> = []
        const run = (makeLoop(contract) as Run).pipe(AiTools.conversation(crypto.randomUUID()), Effect.provide(model()))
        const logger = Logger.layer([Logger.map(Logger.formatJson, (line) => lines.push(line))])
        yield* Effect.provide(around(run) as Effect.Effect<unknown, unknown>, logger)
        assert.lengthOf(
          lines.filter((line) => line.includes("the conversation does not see it")),
          warnings
        )
      })
    )
