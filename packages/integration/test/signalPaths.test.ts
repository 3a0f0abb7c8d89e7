/**
 * A tool gets its result by a signal, whoever calls it. Each path starts the export once, although its job runs twice.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Plan, Session, SessionError, Signal, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"
import type { Prompt } from "effect/ai"

const Done = Signal.make("done", Schema.String)

const makePaths = (started: Array<string>) => {
  const Start = Tool.make("start", {
    contract: Contract.request(),
    handler: () => Effect.sync(() => started.push("export"))
  })
  const Export = Tool.composite("export", {
    description: "Exports the books",
    success: Schema.String,
    tools: [Start],
    handler: () => Effect.andThen(Effect.orDie(Fanout.call(Start)), Done.await)
  })
  const Clerk = Agent.make("clerk", { description: "Does a task", tools: [Export] })
  const Boss = Agent.make("boss", { instructions: "Delegate.", tools: [Clerk] })
  return {
    "a direct call": Fanout.call(Export),
    "a plan": Effect.map(Fanout.run(Plan.all([Plan.call(Export)])), ([file]) => file),
    "an agent": Clerk.run("Export the books"),
    "a sub-agent": Boss.run("Export the books")
  }
}

/** Calls its one tool, and then answers with the file that the result names. */
const model = ScriptedModel.layer(({ content }: Prompt.Prompt): ScriptedModel.Turn => {
  if (content.at(-1)?.role === "tool") return { text: /\w+\.csv/.exec(JSON.stringify(content.at(-1)))?.[0] ?? "none" }
  const isBoss = JSON.stringify(content).includes("Delegate.")
  return { calls: [isBoss ? { call: "clerk", params: { task: "Export" } } : { call: "export", params: {} }] }
})

it.effect.each(["a direct call", "a plan", "an agent", "a sub-agent"] as const)(
  "a tool waits for its signal in %s",
  (path) =>
    Effect.gen(function* () {
      const started: Array<string> = []
      const log = Log.memory()
      const code = makePaths(started)[path] as Effect.Effect<unknown, unknown>
      const run = Effect.provide(Session.run(code, { id: "job", log }), model)
      const error = yield* Effect.flip(run)
      assert.instanceOf(error, SessionError.Suspended)
      assert.deepStrictEqual([error.questions, error.signals], [[], ["done"]])
      yield* Done.send(log, "job", "books.csv", { id: "event" })
      assert.deepStrictEqual([yield* run, started], ["books.csv", ["export"]])
    })
)
