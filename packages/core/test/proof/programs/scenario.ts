/**
 * Makes a random scenario from a seed: a stored program, and the ends of the processes that run it. A scenario is plain
 * data, so a failing test can print it. All times are milliseconds.
 */
import type { prng } from "../../support.ts"
import type { Fate } from "./process.ts"

export type Random = ReturnType<typeof prng>

/** `world.ts` defines these tools. */
export const toolNames = [
  "gate",
  "slowGate",
  "atStart",
  "probed",
  "keyed",
  "deaf",
  "asks",
  "approved",
  "reads",
  "fails",
  "flaky"
] as const
export type ToolName = (typeof toolNames)[number]

/** A call waits `before` and `after` its work. */
export interface Call {
  readonly kind: "call"
  readonly tool: ToolName
  readonly before: number
  readonly after: number
}

const policies = ["all", "atomic", "settled", "race", "inTurn", "agree", "deadline"] as const
export interface Policy {
  readonly kind: (typeof policies)[number]
  readonly ids: readonly [string, string]
  readonly millis: number
  readonly plans: readonly [Shape, Shape]
}

const callers = [
  "child",
  "retriedChild",
  "stepThenChild",
  "askThenChild",
  "childThenAsk",
  "askBesideChild",
  "childThenFail",
  "leftChild"
] as const
/** A handler that runs one plan. */
export interface Caller {
  readonly kind: (typeof callers)[number]
  readonly millis: number
  readonly plan: Shape
}

const planners = [
  "sequence",
  "parallel",
  "stepInParallel",
  "raceOfRuns",
  "background",
  "earlyValue",
  "session",
  "twoSessions",
  "parts",
  "replan",
  "twoReplans",
  "cancel",
  "leftSession"
] as const
/** Code that runs two plans. At the root it is the program, and anywhere else a handler. */
export interface Planner {
  readonly kind: (typeof planners)[number]
  readonly millis: number
  readonly dollars: number | undefined
  readonly plans: readonly [Shape, Shape]
}

export type Shape = Call | Policy | Caller | Planner

/** How the processes of a session run and end. */
export interface Processes {
  readonly session: string
  readonly permits: number | undefined
  /** Whether a function in the process answers all questions, so that the program is never suspended. */
  readonly isAnswered: boolean
  /** From this process on, other fibers run while the log stores a tick. The first process has the number 0. */
  readonly slowLogFrom: number
  /** The fates of the first processes. Later ones survive. */
  readonly fates: ReadonlyArray<Fate>
}

export interface Scenario extends Processes {
  readonly shape: Shape
}

/** Most of these contain a character that places, keys or question ids use as a separator. */
const ids = ["a", "b", "a~2", "a~s1", "a#0", "a?0", "a@", "@", "a@x.com", "a@1", "a@1~2", "a@1~s1"]

const isOneOf = <Kind extends string>(kinds: ReadonlyArray<Kind>, kind: string): kind is Kind =>
  kinds.some((one) => one === kind)

export const isCaller = (shape: Shape): shape is Caller => isOneOf(callers, shape.kind)
export const isPlanner = (shape: Shape): shape is Planner => isOneOf(planners, shape.kind)

const kinds = [...policies, ...callers, ...planners, "all", "child"] as const

const shapeOf = (random: Random, depth: number, among: ReadonlyArray<(typeof kinds)[number]> = kinds): Shape => {
  const pause = () => random.pick([0, 0, 0, 3, 10, 25])
  if (depth === 0 || (among === kinds && random.int(5) === 0)) {
    const tool = random.pick<ToolName>([...toolNames, "gate", "asks"])
    return { kind: "call", tool, before: pause(), after: pause() }
  }
  const kind = random.pick(among)
  const millis = pause()
  if (isOneOf(callers, kind)) return { kind, millis, plan: shapeOf(random, depth - 1) }
  const plans = [shapeOf(random, depth - 1), shapeOf(random, depth - 1)] as const
  if (isOneOf(planners, kind)) return { kind, millis, dollars: random.pick([undefined, undefined, 2, 4, 50]), plans }
  const [first, second] = random.shuffle(ids)
  return { kind, ids: [first!, second!], millis, plans }
}

const fateOf = (random: Random): Fate =>
  random.pick<Fate>([
    { kind: "survives" },
    { kind: "crashes", afterTicks: random.int(8) },
    { kind: "crashes", afterTicks: random.int(45) },
    { kind: "handsOver", atStep: random.int(5), drain: 2_000 },
    { kind: "handsOver", atStep: random.int(3), drain: random.pick([0, 4]) }
  ])

/** An `atomic`, perhaps in a child run, beside a call that stops it. Chance alone rarely builds this. */
const stoppedAtomic = (random: Random): Shape => {
  const atomic = shapeOf(random, 1, ["atomic"])
  const plan = random.pick<Shape>([atomic, { kind: random.pick(callers), millis: 0, plan: atomic }])
  const fails: Call = { kind: "call", tool: "fails", before: 3 + random.int(30), after: 0 }
  return { kind: random.pick(["all", "deadline"]), ids: ["a", "b"], millis: random.int(20), plans: [plan, fails] }
}

export const scenarioOf = (random: Random): Scenario => {
  // only a planner at the root tests how a program replays several fan-outs
  const among = random.pick([kinds, planners])
  const shape = random.int(4) === 0 ? stoppedAtomic(random) : shapeOf(random, 1 + random.int(3), among)
  return { shape, ...processesOf(random, random.pick([0, 1, 100])) }
}

export const processesOf = (random: Random, slowLogFrom: number): Processes => ({
  session: random.pick(["s", "ann@x.com", "users/1@2"]),
  permits: random.pick([undefined, undefined, 1, 2]),
  isAnswered: random.int(5) === 0,
  slowLogFrom,
  fates: Array.from({ length: random.int(5) }, () => fateOf(random))
})
