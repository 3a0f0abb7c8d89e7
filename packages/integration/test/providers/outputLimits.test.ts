/**
 * A request reserves less of its quota only under a `maxOutputTokens` that really limits it.
 */
import { assert, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Log } from "@toolscope/core"
import { Effect } from "effect"
import { endpoint, run, says } from "./endpoints.ts"

const perOutput: Agent.Price = { charge: ({ outputTokens }) => ({ usd: outputTokens }) }

it.each([
  [200, 200],
  ["200", 200],
  [NaN, 4_096],
  [Infinity, 4_096],
  [-1, 4_096],
  [0, 4_096],
  ["", 4_096]
])("a limit of %o reserves for %i tokens", async (maxOutputTokens, needed) => {
  const model = AiSdkModel.layer(endpoint(() => says("Yes.")).sdkModel, { maxOutputTokens: maxOutputTokens as number })
  const asked = Agent.withLimits(Agent.run({ prompt: "Go", tools: [] }), { quota: { id: "ada", costs: { usd: 100 } } })
  const { error } = await run(Effect.provide(asked, Log.layerMemory), Agent.priced(model, perOutput))
  assert.strictEqual(error?.needed, needed)
})
