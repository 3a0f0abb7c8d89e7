/**
 * Generates planners that change their minds: the limits of a session, and the moves of its planner. `does` names the
 * action of a move or a sub-agent. `t0` is the first generated tool.
 */
import { Contract, type PlanDocument } from "@toolscope/core"
import * as Arbitrary from "effect/Arbitrary"
import type * as Schema from "effect/Schema"
import type { Move, SessionData } from "./sessionData.ts"
import {
  uniformIndex,
  intBetween,
  presentOnceIn,
  objectOf,
  oneOf,
  secondOnceIn,
  oneOfValues,
  tensUpTo
} from "./choose.ts"
import { makeCompositeTools } from "./composites.ts"
import { type Bounds, type CallableTool, planNodes } from "./plans.ts"

type Json = { readonly [key: string]: Schema.Json }

/** Small limits, so that runs reach them. */
export const budget: Arbitrary.Arbitrary<Json> = objectOf({
  calls: presentOnceIn(3, intBetween(0, 8)),
  attempts: presentOnceIn(2, intBetween(1, 10)),
  wallClock: presentOnceIn(6, intBetween(0, 150)),
  costs: presentOnceIn(2, objectOf({ usd: intBetween(0, 9) }))
})

export const sessionData: Arbitrary.Arbitrary<SessionData> = objectOf({
  budget: presentOnceIn(
    2,
    Arbitrary.map(Arbitrary.all([budget, presentOnceIn(3, intBetween(1, 4))]), ([budget, cohorts]) =>
      cohorts === undefined ? budget : { ...budget, cohorts }
    )
  ),
  limits: presentOnceIn(
    2,
    objectOf({
      concurrency: presentOnceIn(2, intBetween(1, 3)),
      tools: presentOnceIn(3, objectOf({ t0: intBetween(1, 2) })),
      resources: presentOnceIn(2, objectOf({ disk: intBetween(1, 2) })),
      waiting: presentOnceIn(3, intBetween(0, 3))
    })
  ),
  loop: presentOnceIn(3, intBetween(1, 3)),
  retryRatio: presentOnceIn(4, oneOfValues(0, 0.5))
})

const spend = objectOf({ usd: intBetween(0, 4) })

/** Makes some behaviours report their cost. */
const addReportedCost = (script: Schema.Json): Arbitrary.Arbitrary<Schema.Json> =>
  Arbitrary.map(presentOnceIn(3, spend), (spend) => {
    if (spend === undefined) return script
    const addSpend = (behaviour: object) => ({ ...behaviour, spend })
    const { attempts } = script as { readonly attempts?: ReadonlyArray<object> }
    return attempts === undefined ? addSpend(script as object) : { attempts: attempts.map(addSpend) }
  })

const makeSubAgent = (
  name: string,
  contract: Contract.Contract,
  plans: Arbitrary.Arbitrary<Schema.Json>
): CallableTool => ({
  name,
  contract,
  drives: "effect",
  params: objectOf({
    after: presentOnceIn(2, tensUpTo(30)),
    does: oneOfValues("fanout", "fanout", "fanout", "fanout", "session", "letsGo", "replan", "cancel"),
    plan: plans,
    // `strict` fails the sub-agent if its plan fails, and `deaf` ignores a stop
    strict: presentOnceIn(2, Arbitrary.Constant(true)),
    deaf: presentOnceIn(6, Arbitrary.Constant(true))
  })
})

/** The sub-agents of a scenario, with their contracts. */
export const subAgentContracts = {
  agent: Contract.readOnly,
  acting: Contract.make({ effect: "additive", repeat: "keyed", interruption: "anywhere" }),
  steadfast: Contract.make({ effect: "additive", repeat: "keyed", interruption: "never" })
} as const

/** Plan documents with their own settings. */
const planDocuments = (
  tools: ReadonlyArray<CallableTool>,
  settings: Arbitrary.Arbitrary<PlanDocument.Settings>,
  bounds: Bounds
): Arbitrary.Arbitrary<Schema.Json> =>
  Arbitrary.map(
    Arbitrary.all([planNodes(tools, bounds), settings, presentOnceIn(4, budget)]),
    ([plan, settings, budget]) => ({
      toolscope: 1,
      plan,
      ...(settings as Json),
      ...(budget === undefined ? {} : { budget })
    })
  )

export const plannerMoves = (
  tools: ReadonlyArray<CallableTool>,
  settings: Arbitrary.Arbitrary<PlanDocument.Settings>,
  { depth, width }: Bounds
): Arbitrary.Arbitrary<ReadonlyArray<Move>> => {
  const toolsWithCosts = tools.map((tool): CallableTool => ({ ...tool, transformParams: addReportedCost }))
  const innerPlansFor = (tools: ReadonlyArray<CallableTool>) => planDocuments(tools, settings, { depth: 1, width: 2 })
  const withSubAgentsCalling = (callees: ReadonlyArray<CallableTool>): ReadonlyArray<CallableTool> => [
    ...toolsWithCosts,
    ...Object.entries(subAgentContracts).map(([name, contract]) =>
      makeSubAgent(name, contract, innerPlansFor(callees))
    ),
    ...makeCompositeTools(callees, innerPlansFor, { isStored: false })
  ]
  // applied twice, so that sub-agents can call sub-agents
  const plan = planDocuments(withSubAgentsCalling(withSubAgentsCalling(toolsWithCosts)), settings, { depth, width })
  const when = secondOnceIn<Move["when"]>(
    3,
    Arbitrary.map(uniformIndex(9), (n) => ({ millis: 10 * n })),
    Arbitrary.map(uniformIndex(3), (n) => ({ outcomes: n + 1 }))
  )
  const moveWithPlan = objectOf({
    when,
    does: oneOfValues("replan", "replan", "fanout"),
    plan,
    // starts even if earlier work was left behind
    despite: presentOnceIn(2, Arbitrary.Constant(true))
  })
  const moveWithoutPlan = objectOf({ when, does: oneOfValues("cancel", "interrupt", "interrupt", "cancel", "close") })
  return Arbitrary.map(
    Arbitrary.all([
      objectOf({ when, does: oneOfValues("fanout"), plan }),
      Arbitrary.array(oneOf<Move>(moveWithPlan, moveWithPlan, moveWithoutPlan), { minLength: 1, maxLength: 4 })
    ]),
    ([first, rest]) => [first, ...rest] as ReadonlyArray<Move>
  )
}
