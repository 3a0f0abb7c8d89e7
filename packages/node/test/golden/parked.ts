/**
 * The program of `0.5.0/parked.json`, and of `0.6.0/parked.json`, which has windows. Its process died after 1.5 seconds, while the third call of each tool waited.
 */
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

export const parked = (acts: Array<string>): Effect.Effect<unknown, unknown> => {
  const callsOf = (name: string, cost: Record<string, number>) => {
    const tool = Tool.make(name, {
      parameters: Schema.Struct({ n: Schema.Int }),
      success: Schema.Int,
      contract: Contract.irreversible,
      cost,
      handler: ({ n }) => Effect.sync(() => (acts.push(`${name} ${n}`), n))
    }).pipe(RateLimit.tool({ limit: 1, window: 1_000 }))
    return [1, 2, 3].map((n) => Plan.call(tool, { n }))
  }
  const plan = Plan.all([...callsOf("pay", { cents: 1 }), ...callsOf("mail", {})])
  return Fanout.run(plan, { concurrency: 1, budget: { costs: { cents: 3 } } })
}
