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
import type * as Arbitrary from "effect/Arbitrary"
import * as A from "effect/Arbitrary"
import * as Schema from "effect/Schema"
import * as behaviours from "./internal/arbitraries/behaviours.ts"
import { index, int, maybe, object, one, rarely, value } from "./internal/arbitraries/choose.ts"
import * as plans from "./internal/arbitraries/plans.ts"
import * as askers from "./internal/arbitraries/questions.ts"
import * as planners from "./internal/arbitraries/sessions.ts"
import { composites } from "./internal/arbitraries/composites.ts"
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
): Arbitrary.Arbitrary<Zoo.Behaviour> => behaviours.behaviour(contract, options.drives ?? "effect")

/**
 * Nodes of the plan format that call these zoo tools. Each node decodes without a fault.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const nodes = (tools: ReadonlyArray<Zoo.ZooTool>, { depth = 3, width = 3 }: Bounds = {}) =>
  plans.nodes(tools, { depth, width })

/**
 * Small and large values for the drain, undo and concurrency of a fan-out.
 *
 * @category Make hostile input
 * @since 0.1.0
 */
export const settings: Arbitrary.Arbitrary<PlanDocument.Settings> = object({
  drain: maybe(2, value(0, 15, 100)),
  undo: maybe(2, value(0, 15, 100)),
  concurrency: maybe(2, int(1, 4))
})

/**
 * @category Make hostile input
 * @since 0.1.0
 */
export const interruptions: Arbitrary.Arbitrary<typeof Interruption.Type> = object({
  by: value("interrupt", "interrupt", "stop", "close"),
  at: one<(typeof Interruption.Type)["at"]>(
    A.map(index(13), (n) => ({ millis: 5 * n })),
    A.map(index(120), (n) => ({ step: n + 1 }))
  )
})

/**
 * @category Make hostile input
 * @since 0.1.0
 */
export const schedules: Arbitrary.Arbitrary<typeof Schedule.Type> = object({
  order: value("plain", "any", "any", "ranked", "ranked"),
  seed: int(0, 1_000_000),
  yields: maybe(2, value(5, 30)),
  changes: maybe(2, int(1, 5))
})

const toolData: Arbitrary.Arbitrary<typeof ToolData.Type> = object({
  contract: behaviours.contractData,
  drives: rarely<"promise" | undefined>(3, A.Constant(undefined), A.Constant("promise"))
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
        ? A.Constant(undefined)
        : maybe(2, interruptions)
  const asks = options.questions === true
  const tools = A.map(
    A.array(asks ? askingData : toolData, { minLength: 1, maxLength: 3 }),
    (list): Scenario["tools"] => ({
      reads: { contract: "readOnly" },
      ...Object.fromEntries(list.map((tool, i) => [`t${i}`, tool]))
    })
  )
  const bounds = { depth: options.depth ?? (asks ? 2 : 3), width: options.width ?? 3 }
  const drawn = A.flatMap(tools, (tools): Arbitrary.Arbitrary<Scenario> =>
    A.map(
      A.all([
        asks ? askers.plans(toolsOf(tools), settings, bounds) : nodes(toolsOf(tools), bounds),
        settings,
        interrupted,
        asks ? questions : A.Constant(undefined),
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
  if (options.callStops !== true) return drawn
  return A.map(A.all([drawn, callStops]), ([scenario, callStops]) => ({ ...scenario, callStops }))
}

const callStops: Arbitrary.Arbitrary<NonNullable<Scenario["callStops"]>> = A.array(
  object({ millis: A.map(index(7), (n) => 5 * n), pick: index(12) }),
  { minLength: 1, maxLength: 4 }
)

const questions: Arbitrary.Arbitrary<typeof QuestionsData.Type> = object({
  when: value("wait", "suspend", "suspend"),
  seed: int(0, 1_000_000)
})

const askingData: Arbitrary.Arbitrary<typeof ToolData.Type> = A.map(
  A.all([toolData, maybe(3, value("always", "byContract"))]),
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

const spenderData: Arbitrary.Arbitrary<typeof ToolData.Type> = A.map(
  A.all([toolData, maybe(2, object({ usd: int(0, 3) })), maybe(3, A.Constant("disk"))]),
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
  const tools = A.map(A.array(spenderData, { minLength: 1, maxLength: 2 }), (list): SessionScenario["tools"] => ({
    reads: { contract: "readOnly" },
    ...Object.fromEntries(list.map((tool, i) => [`t${i}`, tool]))
  }))
  return A.flatMap(tools, (tools): Arbitrary.Arbitrary<SessionScenario> =>
    A.map(
      A.all([planners.sessionData, planners.planners(toolsOf(tools), settings, { depth, width }), schedules]),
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
  const own = toolsOf(tools)
  const over = (below: ReadonlyArray<Tool.Any>) => [
    ...own,
    ...Object.entries(planners.agents).map(([name, contract]) => Zoo.agent(name, contract, { tools: below, around })),
    ...Object.entries(composites).map(([name, lists]) => Zoo.composite(name, below.filter(lists)))
  ]
  return over(over(own))
}
