import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Refusal, Tool } from "@toolscope/core"
import * as AiTool from "effect/ai/Tool"
import * as Toolkit from "effect/ai/Toolkit"
import * as Effect from "effect/Effect"

const paysTwice = () => ScriptedModel.layer([[{ call: "pay" }], [{ call: "pay" }], "Done."])

it.effect("a toolkit that returns its failures may fail with a Refusal", () =>
  Effect.gen(function* () {
    const tools = Toolkit.make(AiTool.make("pay", { failureMode: "return" }))
    const handlers = tools.toLayer({ pay: () => Effect.fail(new Refusal("No funds") as never) })
    const { history } = yield* Effect.provide(Agent.run({ prompt: "Go", tools }), [handlers, paysTwice()])
    assert.include(JSON.stringify(history), "No funds. Nothing was changed.")
  })
)

it.effect("a model is not told that a returned failure has made its change", () =>
  Effect.gen(function* () {
    const handler = () => Effect.succeed({ data: null, error: { statusCode: 422 } })
    const tools = [Tool.make("pay", { contract: Contract.irreversible, handler })]
    const { history } = yield* Effect.provide(Agent.run({ prompt: "Go", tools }), paysTwice())
    assert.include(JSON.stringify(history), "the request failed with status 422")
    assert.notInclude(JSON.stringify(history), "made its change")
  })
)
