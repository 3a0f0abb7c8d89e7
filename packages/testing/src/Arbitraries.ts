/**
 * **Arbitraries** for everything that Toolscope runs: contracts, behaviours that keep them, plans, settings and moments of interruption. A
 * *scenario* combines them all. They are Effect's own arbitraries (`effect/Arbitrary`) for `it.effect.prop`. All values are plain JSON, so a
 * failure shrinks and prints as one line.
 *
 * Plans are always valid, and tools are honest: a tool may ignore its cancel signal, hang, die or return nonsense, but it never changes anything
 * under a contract that says it only reads.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
import { Contract, type PlanDocument, type Session, type Tool } from "@toolscope/core"
import * as Arbitrary from "effect/Arbitrary"
import * as Schema from "effect/Schema"
import * as behaviours from "./internal/arbitraries/behaviours.ts"
import {
  uniformIndex,
  intBetween,
  presentOnceIn,
  objectOf,
  oneOf,
  secondOnceIn,
  oneOfValues
} from "./internal/arbitraries/choose.ts"
import * as plans from "./internal/arbitraries/plans.ts"
import * as questionPlans from "./internal/arbitraries/questions.ts"
import * as sessionParts from "./internal/arbitraries/sessions.ts"
import { compositeToolFilters } from "./internal/arbitraries/composites.ts"
import * as Zoo from "./Zoo.ts"
import { Move, SessionData } from "./internal/arbitraries/sessionData.ts"

export { Move, SessionData } from "./internal/arbitraries/sessionData.ts"

/**
 * A contract as data, in the form that operators write, with `commit`, `compensate` and `probe` added. The value `"custom"` stands for the zoo's
 * own undo and probe.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const ContractData = Schema.Union([
  Contract.Operator.members[0],
  Schema.Struct({
    ...Contract.Operator.members[1].fields,
    commit: Contract.Data.fields.commit,
    compensate: Contract.Data.fields.compensate,
    probe: Contract.Data.fields.probe
  })
])

/**
 * Creates the contract that the data describes.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const contractOf = (data: typeof ContractData.Type): Contract.Contract => {
  const contract = Contract.fromOperator(data)
  if (typeof data === "string" || contract.effect === "none") return contract
  const { commit, compensate, probe } = data
  return {
    ...contract,
    ...(commit === undefined ? {} : { commit }),
    ...(compensate === undefined ? {} : { compensate: compensate === "custom" ? Zoo.compensate : compensate }),
    ...(probe === undefined ? {} : { probe: Zoo.probe })
  }
}

/**
 * A tool of a scenario: its contract, and the kind of its handler (Effect or promise). The parameters of each call define its behaviour.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const ToolData = Schema.Struct({
  contract: ContractData,
  drives: Schema.optionalKey(Schema.Literals(["effect", "promise"])),
  /** The declared maximum cost of an attempt. */
  cost: Schema.optionalKey(Schema.Record(Schema.String, Schema.Number)),
  /** When a person must approve a call before it starts. */
  approval: Schema.optionalKey(Schema.Literals(["always", "byContract"]))
})

/**
 * How simulated people reply: random numbers decide if they answer, deny, answer nonsense or answer twice. `when` says what happens once only
 * questions remain: the run waits, or its session is suspended and runs again with some of the answers.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const QuestionsData = Schema.Struct({
  when: Schema.Literals(["wait", "suspend"]),
  seed: Schema.Int
})

/**
 * How the owner ends a fan-out: `interrupt` its fiber, `stop` it through its handle, or `close` the scope in which it was started. The moment is
 * a time in milliseconds, or a step as `Sweep` counts them.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Interruption = Schema.Struct({
  by: Schema.Literals(["interrupt", "stop", "close"]),
  at: Schema.Union([Schema.Struct({ millis: Schema.Number }), Schema.Struct({ step: Schema.Int })])
})

/**
 * Decides which fiber runs next when several are ready.
 *
 * - `order`: `"any"` picks one at random, `"ranked"` uses probabilistic concurrency testing with `changes` changes of rank, and `"plain"` works
 *   like Effect's own scheduler
 * - `yields`: the chance in percent that a fiber must wait before an operation
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Schedule = Schema.Struct({
  order: Schema.Literals(["plain", "any", "ranked"]),
  seed: Schema.Int,
  yields: Schema.optionalKey(Schema.Int),
  changes: Schema.optionalKey(Schema.Int)
})

/**
 * A complete run: tools, plan with settings, how its owner ends it, and in which order fibers run.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Scenario = Schema.Struct({
  tools: Schema.Record(Schema.String, ToolData),
  /** A document in the plan format. */
  plan: Schema.Json,
  interruption: Schema.optionalKey(Interruption),
  /** At each of these times, the owner stops one of the calls that have been queued, at any depth. `pick` counts through them. */
  callStops: Schema.optionalKey(Schema.Array(Schema.Struct({ millis: Schema.Number, pick: Schema.Int }))),
  /** Lets tools ask people. The tools then include `agent`, `acting`, `steadfast`, `steps` and `reversible`, as in a session. */
  questions: Schema.optionalKey(QuestionsData),
  schedule: Schedule
})

/**
 * @since 0.1.0
 */
export type Scenario = typeof Scenario.Type

/**
 * A complete session: its tools, its limits, the moves of its planner, and the order in which fibers run. Three sub-agents (`Zoo.agent`) are
 * added to its tools: `agent` only reads, `acting` changes things, and `steadfast` does so without ever being interrupted. So are two composite
 * tools (`Zoo.composite`): `steps` lists all others, and `reversible` those that can be undone.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const SessionScenario = Schema.Struct({
  tools: Schema.Record(Schema.String, ToolData),
  session: SessionData,
  planner: Schema.Array(Move),
  schedule: Schedule
})

/**
 * @since 0.1.0
 */
export type SessionScenario = typeof SessionScenario.Type

/**
 * Limits the size of plans.
 *
 * @since 0.1.0
 */
export interface Bounds {
  /**
   * The owner of a scenario also stops single calls. Default `false`.
   *
   * @since 0.6.0
   */
  readonly callStops?: boolean
  /** The most policies above a call. Default 3. */
  readonly depth?: number
  /** The most children of a policy. Default 3. */
  readonly width?: number
  /** Lets tools ask people, also in child runs of sub-agents. Default `false`. */
  readonly questions?: boolean
}

/**
 * A contract as data, for {@link contractOf}.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const contracts: Arbitrary.Arbitrary<typeof ContractData.Type> = behaviours.contractData

/**
 * A behaviour of a zoo tool for one attempt. It is honest: it keeps the contract, and never changes something before an error that says that
 * nothing happened.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const behavioursOf = (
  contract: Contract.Contract,
  options: { readonly drives?: "effect" | "promise" } = {}
): Arbitrary.Arbitrary<Zoo.Behaviour> => behaviours.honestBehaviours(contract, options.drives ?? "effect")

/**
 * Nodes of the plan format that call these zoo tools. Each node decodes without a fault.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const nodes = (tools: ReadonlyArray<Zoo.ZooTool>, { depth = 3, width = 3 }: Bounds = {}) =>
  plans.planNodes(tools, { depth, width })

/**
 * Small and large values for the drain, undo and concurrency of a fan-out.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const settings: Arbitrary.Arbitrary<PlanDocument.Settings> = objectOf({
  drain: presentOnceIn(2, oneOfValues(0, 15, 100)),
  undo: presentOnceIn(2, oneOfValues(0, 15, 100)),
  concurrency: presentOnceIn(2, intBetween(1, 4))
})

/**
 * @category Make hostile input
 * @since 0.1.0
 */
export const interruptions: Arbitrary.Arbitrary<typeof Interruption.Type> = objectOf({
  by: oneOfValues("interrupt", "interrupt", "stop", "close"),
  at: oneOf<(typeof Interruption.Type)["at"]>(
    Arbitrary.map(uniformIndex(13), (n) => ({ millis: 5 * n })),
    Arbitrary.map(uniformIndex(120), (n) => ({ step: n + 1 }))
  )
})

/**
 * @category Make hostile input
 * @since 0.1.0
 */
export const schedules: Arbitrary.Arbitrary<typeof Schedule.Type> = objectOf({
  order: oneOfValues("plain", "any", "any", "ranked", "ranked"),
  seed: intBetween(0, 1_000_000),
  yields: presentOnceIn(2, oneOfValues(5, 30)),
  changes: presentOnceIn(2, intBetween(1, 5))
})

const toolData: Arbitrary.Arbitrary<typeof ToolData.Type> = objectOf({
  contract: behaviours.contractData,
  drives: secondOnceIn<"promise" | undefined>(3, Arbitrary.Constant(undefined), Arbitrary.Constant("promise"))
})

/**
 * Complete scenarios. The owner ends `"always"`, `"never"`, or by default half of them early, as `interrupted` says.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const scenarios = (
  options: Bounds & { readonly interrupted?: "always" | "never" } = {}
): Arbitrary.Arbitrary<Scenario> => {
  const interrupted =
    options.interrupted === "always"
      ? interruptions
      : options.interrupted === "never"
        ? Arbitrary.Constant(undefined)
        : presentOnceIn(2, interruptions)
  const hasQuestions = options.questions === true
  const tools = Arbitrary.map(
    Arbitrary.array(hasQuestions ? toolDataWithApproval : toolData, { minLength: 1, maxLength: 3 }),
    (list): Scenario["tools"] => ({
      reads: { contract: "readOnly" },
      ...Object.fromEntries(list.map((tool, i) => [`t${i}`, tool]))
    })
  )
  const bounds = { depth: options.depth ?? (hasQuestions ? 2 : 3), width: options.width ?? 3 }
  const scenariosWithoutCallStops = Arbitrary.flatMap(tools, (tools): Arbitrary.Arbitrary<Scenario> =>
    Arbitrary.map(
      Arbitrary.all([
        hasQuestions ? questionPlans.askingPlans(toolsOf(tools), settings, bounds) : nodes(toolsOf(tools), bounds),
        settings,
        interrupted,
        hasQuestions ? questions : Arbitrary.Constant(undefined),
        schedules
      ]),
      ([plan, settings, interruption, questions, schedule]) => ({
        tools,
        plan: { toolscope: 1, plan, ...(settings as { readonly [key: string]: Schema.Json }) },
        ...(interruption === undefined ? {} : { interruption }),
        ...(questions === undefined ? {} : { questions }),
        schedule
      })
    )
  )
  if (options.callStops !== true) return scenariosWithoutCallStops
  return Arbitrary.map(Arbitrary.all([scenariosWithoutCallStops, callStops]), ([scenario, callStops]) => ({
    ...scenario,
    callStops
  }))
}

const callStops: Arbitrary.Arbitrary<NonNullable<Scenario["callStops"]>> = Arbitrary.array(
  objectOf({ millis: Arbitrary.map(uniformIndex(7), (n) => 5 * n), pick: uniformIndex(12) }),
  { minLength: 1, maxLength: 4 }
)

const questions: Arbitrary.Arbitrary<typeof QuestionsData.Type> = objectOf({
  when: oneOfValues("wait", "suspend", "suspend"),
  seed: intBetween(0, 1_000_000)
})

const toolDataWithApproval: Arbitrary.Arbitrary<typeof ToolData.Type> = Arbitrary.map(
  Arbitrary.all([toolData, presentOnceIn(3, oneOfValues("always", "byContract"))]),
  ([tool, approval]) => ({ ...tool, ...(approval === undefined ? {} : { approval }) })
)

/**
 * Creates the tools of a scenario.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const toolsOf = (tools: Scenario["tools"]): ReadonlyArray<Zoo.ZooTool> =>
  Object.entries(tools).map(([name, { approval, contract, cost, drives = "effect" }]) =>
    Zoo.tool(name, contractOf(contract), {
      drives,
      ...(approval === undefined ? {} : { approval }),
      ...(cost === undefined ? {} : { cost })
    })
  )

const toolDataWithCost: Arbitrary.Arbitrary<typeof ToolData.Type> = Arbitrary.map(
  Arbitrary.all([
    toolData,
    presentOnceIn(2, objectOf({ usd: intBetween(0, 3) })),
    presentOnceIn(3, Arbitrary.Constant("disk"))
  ]),
  ([{ contract, ...tool }, cost, resource]) => ({
    ...tool,
    contract: resource === undefined || typeof contract === "string" ? contract : { ...contract, resource },
    ...(cost === undefined ? {} : { cost })
  })
)

/**
 * Complete sessions: planners that change their minds, hostile tools, sub-agents, small budgets and few permits.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const sessions = ({ depth = 2, width = 3 }: Bounds = {}): Arbitrary.Arbitrary<SessionScenario> => {
  const tools = Arbitrary.map(
    Arbitrary.array(toolDataWithCost, { minLength: 1, maxLength: 2 }),
    (list): SessionScenario["tools"] => ({
      reads: { contract: "readOnly" },
      ...Object.fromEntries(list.map((tool, i) => [`t${i}`, tool]))
    })
  )
  return Arbitrary.flatMap(tools, (tools): Arbitrary.Arbitrary<SessionScenario> =>
    Arbitrary.map(
      Arbitrary.all([
        sessionParts.sessionData,
        sessionParts.plannerMoves(toolsOf(tools), settings, { depth, width }),
        schedules
      ]),
      ([session, planner, schedule]) => ({ tools, session, planner, schedule })
    )
  )
}

/**
 * Creates the tools of a session, including its sub-agents, which use the session that `around` returns.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const agentsOf = (
  tools: SessionScenario["tools"],
  around: () => Session.Session | undefined
): ReadonlyArray<Tool.Any> => {
  const zooTools = toolsOf(tools)
  const withSubAgentsCalling = (callees: ReadonlyArray<Tool.Any>) => [
    ...zooTools,
    ...Object.entries(sessionParts.subAgentContracts).map(([name, contract]) =>
      Zoo.agent(name, contract, { tools: callees, around })
    ),
    ...Object.entries(compositeToolFilters).map(([name, shouldList]) => Zoo.composite(name, callees.filter(shouldList)))
  ]
  // applied twice, so that sub-agents can call sub-agents
  return withSubAgentsCalling(withSubAgentsCalling(zooTools))
}
