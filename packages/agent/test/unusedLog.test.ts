/**
 * A log alone stores no run of an agent. The application learns of that when it matters.
 */
import { assert, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { withoutLateRequests } from "../../core/test/lateRequests.ts"

const makePay = (contract: Contract.Contract, status = 502) =>
  Tool.make("pay", {
    contract,
    failure: Schema.Struct({ status: Schema.Number }),
    handler: () => Effect.fail({ status })
  })
const Pay = makePay(Contract.irreversible)
const Desk = Tool.make("desk", { contract: Contract.irreversible, handler: () => Effect.orDie(runWith(Pay)) })
const Lenient = Tool.composite("steps", { tools: [Pay], handler: () => Effect.ignore(Fanout.call(Pay, {})) })
const runWith = (tool: Tool.Any) =>
  Effect.provide(
    Agent.make("clerk", { tools: [tool] }).run("Pay"),
    ScriptedModel.layer([[{ call: tool.name }], "Done."])
  ) as Effect.Effect<string, unknown>
const withLog = Effect.provide(Log.layerMemory)

const cases: Record<string, readonly [number, Effect.Effect<unknown, unknown>]> = {
  "a lost response": [1, withLog(runWith(Pay))],
  "a lost response in a sub-agent": [1, withLog(runWith(Desk))],
  "a lost response that a composite tool ignores": [1, withLog(runWith(Lenient))],
  "a run without a log": [0, runWith(Pay)],
  "a job": [0, withLog(runWith(Desk).pipe(Session.resumable("job")))],
  "a named conversation": [0, withLog(runWith(Pay).pipe(AiTools.conversation("chat")))],
  "a sub-agent in a named conversation": [0, withLog(runWith(Desk).pipe(AiTools.conversation("chat")))],
  "a failed read": [0, withLog(runWith(makePay(Contract.readOnly)))],
  "a write that is safe to repeat": [
    0,
    withLog(runWith(makePay(Contract.make({ effect: "mutating", repeat: "natural" }))))
  ],
  "a refused write": [0, withLog(runWith(makePay(Contract.irreversible, 402)))]
}

for (const [name, [warnings, run]] of Object.entries(cases))
  it.effect(`${name} gives ${warnings} warnings of an unused log`, () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      yield* Effect.provide(run, Logger.layer([Logger.map(Logger.formatJson, (line) => lines.push(line))]))
      assert.lengthOf(
        lines.filter((line) => /pay.*the log does not know/.test(line)),
        warnings
      )
    }).pipe(withoutLateRequests)
  )
