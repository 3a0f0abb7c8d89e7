/**
 * An application may have a `CommandFailed` of its own, which is not that of `Shell`.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

class CommandFailed extends Data.TaggedError("CommandFailed")<{ readonly [field: string]: unknown }> {}

const resultOf = Effect.fnUntraced(function* (error: unknown) {
  const handler = () => Effect.fail(error)
  const Run = Tool.make("run", { contract: Contract.command(), failure: Schema.Unknown, handler })
  const model = ScriptedModel.layer([[{ call: "run" }], "It failed."])
  const { history } = yield* Effect.provide(Agent.run({ prompt: "Run it", tools: [Run] }), model)
  return JSON.stringify(history.content[2])
})

const resultAfter = (fields: object) =>
  resultOf(new CommandFailed({ exitCode: 2, output: "", truncated: false, ...fields }))

it.effect.each([{}, { message: "Exit code 2." }])("the model reads its other fields: %j", (fields) =>
  Effect.map(resultAfter({ stderr: "no such file", ...fields }), (result) => assert.include(result, "no such file"))
)

it.effect("the model reads it as any other failure, even if it has only the fields of Shell", () =>
  Effect.map(resultAfter({}), (result) => assert.include(result, '"message":"Failed'))
)

it.effect("that of Shell is still read as the exit of a command", () =>
  Effect.map(resultOf(new Shell.CommandFailed({ exitCode: 2, output: "1 failed", truncated: false })), (result) =>
    assert.include(result, '"message":"Exit code 2.","exitCode":2,"output":"1 failed"')
  )
)
