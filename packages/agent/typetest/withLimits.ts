import { Agent } from "@toolscope/agent"
import { Context, Effect } from "effect"
import { same } from "../../core/typetest/expect.ts"

class Screen extends Context.Service<Screen, number>()("Screen") {}
declare const work: Effect.Effect<number, "own">

export const budgeted = work.pipe(Agent.withLimits({ budget: { costs: { usd: 1 } } }))
same<typeof budgeted, Effect.Effect<number, "own" | Agent.LimitExceeded>>(true)

export const watched = Agent.withLimits(work, { modelConcurrency: 2, onEvent: () => Effect.service(Screen) })
same<typeof watched, Effect.Effect<number, "own", Screen>>(true)

// @ts-expect-error the amounts belong in costs
export const wrong = Agent.withLimits({ budget: { usd: 1 } })
