import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { resultsOf } from "../support.ts"

it.live("in code mode, a program reads the typed value of a sub-agent, and the agent ends with a value", () =>
  Effect.gen(function* () {
    const output = Schema.Struct({ euros: Schema.Int })
    const Fares = Tool.make("fares", { contract: Contract.readOnly, handler: () => Effect.succeed(59) })
    const tools = [Agent.asTool("quote", { tools: [Fares], output })]
    assert.match(CodeMode.tool(tools).description, /quote\(.*Promise<.* euros: number/)
    const code = 'return 2 * (await tools.quote({ task: "Fare?" })).euros'
    const model = ScriptedModel.layer([
      [{ id: "p", call: "run_code", params: { code } }],
      '{"euros":59}',
      '{"euros":118}'
    ])
    const end = yield* Effect.provide(Agent.run({ prompt: "Two tickets?", tools, code: CodeMode.tool, output }), model)
    assert.include(JSON.stringify(resultsOf(end)["p"]), "118")
    assert.deepInclude(end, { _tag: "Answered", value: { euros: 118 } })
  })
)
