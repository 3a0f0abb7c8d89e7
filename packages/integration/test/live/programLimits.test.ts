/**
 * `Agent.withLimits` and a `Program`, whose jobs do not run inside the request for them.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Program, Runner } from "@toolscope/cluster"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"

const Summary = Program.make("Summary", { input: Schema.String, success: Schema.String })
const withLimits = Agent.withLimits({ budget: { costs: { usd: 2 } } })

const makeRunner = () => {
  const provider = { requests: 0 }
  const model = Agent.priced(
    ScriptedModel.layer(() => `summary ${++provider.requests}`),
    { ceiling: { usd: 1 }, charge: () => ({ usd: 1 }) }
  )
  const live = Summary.layer((text) => Effect.orDie(Agent.make("reader").run(text)))
  return { provider, onRunner: Effect.provide(Layer.provideMerge(live, [Runner.sqlite(":memory:"), model])) }
}

it.live("limits around a request die, because they would limit nothing", () =>
  Effect.gen(function* () {
    const { onRunner, provider } = makeRunner()
    for (const request of [Effect.asVoid(Summary.run("a", "Tea")), Summary.start("a", "Tea")]) {
      const exit = yield* request.pipe(withLimits, Effect.exit, onRunner)
      assert.include(String(exit), "Agent.withLimits cannot limit a Program")
    }
    assert.strictEqual(provider.requests, 0)
  })
)

it.live("limits around the layer hold for its jobs", () =>
  Effect.gen(function* () {
    const { onRunner, provider } = makeRunner()
    const batch = Effect.forEach(["a", "b", "c", "d"], (id) => Summary.run(id, "Tea"))
    const exit = yield* batch.pipe(onRunner, withLimits, Effect.exit)
    assert.deepStrictEqual([exit._tag, provider.requests], ["Failure", 2])
  })
)
