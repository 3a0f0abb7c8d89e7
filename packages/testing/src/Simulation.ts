/**
 * A **simulation** runs complete fan-outs in an isolated world, and checks every law on their journals. Plans are generated, tools are hostile,
 * the owner ends the run at any moment, and the scheduler runs fibers in any order.
 *
 * One seed is one run: the plan, the behaviours, the interruption and the order all follow from it. Time is virtual, so the same seed gives the
 * same journal, byte for byte. A run touches nothing outside.
 *
 * @category Test your tools and services
 * @since 0.1.0
 */
import type { Journal, PlanError } from "@toolscope/core"
import * as Arbitrary from "effect/Arbitrary"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { type Bounds, type Scenario, scenarios, sessions, type SessionScenario } from "./Arbitraries.ts"
import * as Laws from "./Laws.ts"
import type { Ledger } from "./Ledger.ts"
import { simulateScenario, type Trace } from "./internal/simulation/runScenario.ts"
import { simulateSession, type SessionTrace, describeDefects } from "./internal/simulation/session.ts"
import { shrinkScenario, shrinkSession } from "./internal/simulation/shrink.ts"

/**
 * A simulated run.
 *
 * @since 0.1.0
 */
export interface Run {
  readonly scenario: Scenario
  /** All events in order, including those after the fan-out had closed. */
  readonly events: ReadonlyArray<Journal.Event>
  /** The records of the tools. */
  readonly ledger: Ledger
  /** How the owner's fiber ended. Missing if it never ended, which is a violation. */
  readonly exit: Exit.Exit<unknown, unknown> | undefined
  /** Empty if every law holds. */
  readonly violations: ReadonlyArray<Laws.Violation>
  /** The number of moments at which the owner could have ended the run. `step` counts them. */
  readonly steps: number
}

/**
 * @since 0.1.0
 */
export interface Options extends Bounds {
  /** Checks only these laws, by id. Default: all. */
  readonly laws?: ReadonlyArray<string>
}

/**
 * The scenario of a seed. It also depends on `depth` and `width`.
 *
 * @category Scenarios
 * @since 0.1.0
 */
export const scenarioOf = (seed: number, bounds: Bounds = {}): Effect.Effect<Scenario> =>
  Effect.map(
    Effect.orDie(Arbitrary.sampleEffect(scenarios(bounds), { count: 1, seed, size: generatorSize })),
    (samples) => samples[0]!
  )

/** The `size` with which Effect generates a scenario. Changing it changes the scenario of a seed. */
const generatorSize = 5

/**
 * Runs a scenario and checks the laws. Fails only if the plan is refused.
 *
 * @example
 * ```ts
 * import { Simulation } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const run = await Effect.runPromise(
 *   Simulation.run({
 *     tools: { reads: { contract: "readOnly" } },
 *     plan: { toolscope: 1, plan: { call: "reads", params: { then: "never", deaf: true } } },
 *     interruption: { by: "interrupt", at: { millis: 5 } },
 *     schedule: { order: "any", seed: 1 }
 *   })
 * )
 * console.log(run.violations.length, run.events.at(-1)?.time) // => 0 2005
 * ```
 *
 * @category Run checks
 * @since 0.1.0
 */
export const run = (scenario: Scenario, options: Options = {}): Effect.Effect<Run, PlanError.PlanError> =>
  Effect.map(simulateScenario(scenario), (trace) => ({
    scenario,
    events: trace.events,
    ledger: trace.ledger,
    exit: trace.exit,
    violations: [...checkOwnerLaws(trace), ...Laws.check(trace.events, { ...options, ledger: trace.ledger })],
    steps: trace.steps
  }))

/** The number of laws that only a simulation checks: S1, S2 and S3. */
const ownerLawCount = 3

/** Differences below this many milliseconds are rounding errors. */
const roundingMillis = 1e-6

/** Checks what the owner of the fan-out saw and how long it waited, because the journal does not show that. */
const checkOwnerLaws = ({
  drain,
  endedAt,
  events,
  exit,
  hang,
  returnedAt,
  undo
}: Trace): ReadonlyArray<Laws.Violation> => {
  const violations: Array<Laws.Violation> = []
  const addViolation = (law: string, name: string, message: string) =>
    violations.push({ law, name, run: "run", openedAt: 0, message, events: events.slice(-1), records: [] })
  if (hang !== undefined) {
    addViolation(
      "S1",
      "The owner gets its answer",
      `${exit === undefined ? "it" : "what it left behind"} never ended: ${hang}`
    )
  }
  const hasUndos = events.some(({ type }) => type.startsWith("effect.compensat"))
  // skip the time limit if the run was resumed afterwards: a suspended run cannot be ended, and its owner may continue it
  const isResumed = events.some(
    ({ time, type }) => type === "fanout.resumed" && endedAt !== undefined && time >= endedAt
  )
  // an undo may first wait as long as `undo` for its write in flight
  const hasReturnedLate =
    endedAt !== undefined &&
    returnedAt !== undefined &&
    returnedAt > endedAt + drain + (hasUndos ? 2 * undo : 0) + roundingMillis
  if (hasReturnedLate && !isResumed) {
    addViolation(
      "S2",
      "The owner waits no longer",
      `ended at ${endedAt} ms, it returned at ${returnedAt} ms: drain is ${drain} ms, undo ${undo} ms`
    )
  }
  if (exit?._tag === "Failure" && exit.cause.reasons.some(Cause.isDieReason)) {
    addViolation("S3", "The owner sees no defect", Cause.pretty(exit.cause))
  }
  return violations
}

/**
 * A simulated session.
 *
 * @since 0.1.0
 */
export interface SessionRun extends Omit<Run, "scenario" | "steps"> {
  readonly scenario: SessionScenario
}

/**
 * The session of a seed: a planner that changes its mind, with small budgets.
 *
 * @category Scenarios
 * @since 0.1.0
 */
export const sessionOf = (seed: number, bounds: Bounds = {}): Effect.Effect<SessionScenario> =>
  Effect.map(
    Effect.orDie(Arbitrary.sampleEffect(sessions(bounds), { count: 1, seed, size: generatorSize })),
    (samples) => samples[0]!
  )

/**
 * Runs a complete session and checks the laws. Fails only if one of its plans or its options are refused.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const runSession = (
  scenario: SessionScenario,
  options: Options = {}
): Effect.Effect<SessionRun, PlanError.PlanError> =>
  Effect.map(simulateSession(scenario), (trace) => ({
    scenario,
    events: trace.events,
    ledger: trace.ledger,
    exit: trace.exit,
    violations: [...checkPlannerLaws(trace), ...Laws.check(trace.events, { ...options, ledger: trace.ledger })]
  }))

const checkPlannerLaws = ({ events, exit, exits, hang }: SessionTrace): ReadonlyArray<Laws.Violation> => {
  const violations: Array<Laws.Violation> = []
  const addViolation = (law: string, name: string, message: string) =>
    violations.push({ law, name, run: "session", openedAt: 0, message, events: events.slice(-1), records: [] })
  if (hang !== undefined)
    addViolation(
      "S1",
      "The owner gets its answer",
      `${exit === undefined ? "it" : "what it left behind"} never ended: ${hang}`
    )
  for (const text of describeDefects([...exits, ...(exit === undefined ? [] : [exit])]))
    addViolation("S3", "The owner sees no defect", text)
  return violations
}

/**
 * A violation, with the command that replays it.
 *
 * @since 0.1.0
 */
export interface Failure<R = Run> {
  readonly seed: number
  /** The run of the seed, as generated. */
  readonly run: R
  /** The smallest run that still breaks one of the same laws. */
  readonly smallest: R
  /** The command that replays the smallest run. */
  readonly replay: string
}

/**
 * Runs the scenario of one seed. If it breaks a law, shrinks it: removes calls, hostile behaviour and the interruption, as long as one of the
 * broken laws stays broken.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const runSeed = (seed: number, options: Options = {}): Effect.Effect<Run | Failure> =>
  Effect.orDie(
    Effect.gen(function* () {
      const originalRun = yield* run(yield* scenarioOf(seed, options), options)
      return originalRun.violations.length === 0
        ? originalRun
        : yield* shrinkFailure(seed, originalRun, shrinkScenario, (scenario) => run(scenario, options))
    })
  )

/**
 * Runs the session of one seed. Like {@link runSeed}, but for sessions.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const runSessionSeed = (seed: number, options: Options = {}): Effect.Effect<SessionRun | Failure<SessionRun>> =>
  Effect.orDie(
    Effect.gen(function* () {
      const originalRun = yield* runSession(yield* sessionOf(seed, options), options)
      return originalRun.violations.length === 0
        ? originalRun
        : yield* shrinkFailure(seed, originalRun, shrinkSession, (scenario) => runSession(scenario, options))
    })
  )

/**
 * @category Read results
 * @since 0.1.0
 */
export const isFailure = <R extends object>(result: R | Failure<R>): result is Failure<R> => "smallest" in result

/** The most runs for shrinking one failure. */
const maxShrinkRuns = 2_000

const shrinkFailure = <
  S extends Scenario | SessionScenario,
  R extends { readonly scenario: S } & Pick<Run, "violations">
>(
  seed: number,
  originalRun: R,
  listSmallerScenarios: (scenario: S) => Iterable<S>,
  run: (scenario: S) => Effect.Effect<R, PlanError.PlanError>
): Effect.Effect<Failure<R>> =>
  Effect.gen(function* () {
    const brokenLaws = new Set(originalRun.violations.map(({ law }) => law))
    let smallest = originalRun
    let runs = 0
    for (let hasShrunk = true; hasShrunk && runs < maxShrinkRuns;) {
      hasShrunk = false
      for (const candidate of listSmallerScenarios(smallest.scenario)) {
        if (runs++ >= maxShrinkRuns) break
        const next = yield* Effect.option(run(candidate))
        if (next._tag === "None" || !next.value.violations.some(({ law }) => brokenLaws.has(law))) continue
        smallest = next.value
        hasShrunk = true
        break
      }
    }
    return { seed, run: originalRun, smallest, replay: replayLine(smallest.scenario) }
  })

/**
 * The command that replays a scenario.
 *
 * @category Read results
 * @since 0.1.0
 */
export const replayLine = (scenario: Scenario | SessionScenario): string =>
  `npm run simulate -- --replay '${JSON.stringify(scenario).replaceAll("'", "'\\''")}'`

/**
 * The totals over several seeds.
 *
 * @since 0.1.0
 */
export interface Summary {
  readonly seeds: number
  /** The number of laws that were checked on each run. */
  readonly laws: number
  readonly calls: number
  readonly attempts: number
  readonly events: number
  /** Effects that happened or may have happened, commits that were refused after a stop, and undos. */
  readonly effects: number
  readonly refused: number
  readonly undos: number
  /** Runs that the owner ended early. */
  readonly interrupted: number
  /** Questions that were asked, and suspended runs that were resumed. */
  readonly asked: number
  readonly resumed: number
  readonly failures: ReadonlyArray<Failure>
}

/**
 * Runs the scenarios of `count` seeds, starting with `from` (default 0). Calls `onRun` after each with the number of finished seeds.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const runSeeds = (
  count: number,
  options: Options & { readonly from?: number; readonly onRun?: (done: number, failures: number) => void } = {}
): Effect.Effect<Summary> =>
  Effect.gen(function* () {
    const failures: Array<Failure> = []
    const total = {
      calls: 0,
      attempts: 0,
      effects: 0,
      refused: 0,
      undos: 0,
      events: 0,
      interrupted: 0,
      asked: 0,
      resumed: 0
    }
    const { from = 0, onRun } = options
    for (let i = 0; i < count; i++) {
      const result = yield* runSeed(from + i, options)
      if (isFailure(result)) failures.push(result)
      const { events } = isFailure(result) ? result.run : result
      total.events += events.length
      for (const event of events) {
        if (event.type === "attempt.started") total.attempts++
        if (event.type === "call.settled") total.calls++
        if (event.type === "effect.committed" || event.type === "effect.unknown") total.effects++
        if (event.type === "effect.refused" && event.reason === "stop") total.refused++
        if (event.type === "effect.compensating") total.undos++
        if (event.type === "fanout.closed" && event.report.status === "interrupted") total.interrupted++
        if (event.type === "question.asked") total.asked++
        if (event.type === "fanout.resumed" && event.inside === undefined) total.resumed++
      }
      onRun?.(i + 1, failures.length)
    }
    return { seeds: count, laws: (options.laws ?? Laws.all).length + ownerLawCount, ...total, failures }
  })

/**
 * The totals over several sessions.
 *
 * @since 0.1.0
 */
export interface SessionSummary {
  readonly sessions: number
  /** Fan-outs of planners, and child runs of handlers. */
  readonly cohorts: number
  readonly nested: number
  /** How often a planner replanned or cancelled while calls were running. */
  readonly replans: number
  /** Fan-outs that were stopped and have drained. */
  readonly drains: number
  readonly calls: number
  readonly attempts: number
  readonly events: number
  /** Attempts that did not start because of a budget or a full permit queue. */
  readonly unpaid: number
  readonly overloaded: number
  /** Attempts and undos that were left behind, and fan-outs that started in spite of them. */
  readonly leftBehind: number
  readonly overridden: number
  readonly failures: ReadonlyArray<Failure<SessionRun>>
}

/**
 * Runs the sessions of `count` seeds, starting with `from` (default 0). Calls `onRun` after each with the number of finished seeds.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const runSessions = (
  count: number,
  options: Options & { readonly from?: number; readonly onRun?: (done: number, failures: number) => void } = {}
): Effect.Effect<SessionSummary> =>
  Effect.gen(function* () {
    const failures: Array<Failure<SessionRun>> = []
    const total = { cohorts: 0, nested: 0, replans: 0, drains: 0, calls: 0, attempts: 0, events: 0 }
    const refusalCounts = { unpaid: 0, overloaded: 0 }
    const leftBehindCounts = { leftBehind: 0, overridden: 0 }
    const { from = 0, onRun } = options
    for (let i = 0; i < count; i++) {
      const result = yield* runSessionSeed(from + i, options)
      if (isFailure(result)) failures.push(result)
      const { events } = isFailure(result) ? result.run : result
      total.events += events.length
      for (const event of events) {
        if (event.type === "fanout.opened") total[event.inside === undefined ? "cohorts" : "nested"]++
        if (event.type === "session.replanned") total.replans++
        if (event.type === "fanout.closed" && event.report.status === "interrupted") total.drains++
        if (event.type === "call.settled") total.calls++
        if (event.type === "attempt.started") total.attempts++
        if (event.type === "attempt.refused" && event.reason === "budget") refusalCounts.unpaid++
        if (event.type === "attempt.refused" && event.reason === "overloaded") refusalCounts.overloaded++
        if (event.type === "attempt.leftBehind") leftBehindCounts.leftBehind++
        if (event.type === "session.overridden") leftBehindCounts.overridden++
      }
      onRun?.(i + 1, failures.length)
    }
    return { sessions: count, ...total, ...refusalCounts, ...leftBehindCounts, failures }
  })
