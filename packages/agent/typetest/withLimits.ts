import { Agent } from "@toolscope/agent"
import type { Log } from "@toolscope/core"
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

declare const loose: any

export const fromJson: Promise<number> = work.pipe(
  Agent.withLimits({ ...loose, modelConcurrency: 4 }),
  Effect.runPromise
)

export const annotated: Effect.Effect<number, "own"> = work.pipe(Agent.withLimits(loose))
export const annotatedFirst: Effect.Effect<number, "own"> = Agent.withLimits(work, loose)
export const caught = work.pipe(
  Agent.withLimits(loose),
  Effect.catchTag("AgentLimitExceeded", ({ limit }) => Effect.succeed(limit)),
  Effect.runPromise
)
export const caughtInside: Effect.Effect<number, "own"> = Agent.withLimits(work, loose).pipe(
  Effect.catchTags({ AgentLimitExceeded: ({ limit }) => Effect.succeed(limit), LogError: () => Effect.succeed(0) })
)
export const neverFails: Effect.Effect<number> = Agent.withLimits(Effect.succeed(1), loose)
export const caughtAround = Effect.catchTag(Agent.withLimits(work, loose), "AgentLimitExceeded", ({ limit }) =>
  Effect.succeed(limit)
)
export const ran: Promise<number> = Effect.runPromise(Agent.withLimits(work, loose))

export const withQuota = work.pipe(Agent.withLimits({ quota: loose }))
same<typeof withQuota, Effect.Effect<number, "own" | Agent.LimitExceeded | Log.LogError, Log.Current>>(true)
