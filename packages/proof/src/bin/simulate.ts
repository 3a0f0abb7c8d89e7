/**
 * `npm run simulate -- [--seeds N] [--questions N] [--sessions N] [--stops N] [--from S] [--depth D] [--width W] [--replay JSON] [--json | --bail]` runs fan-outs
 * from seeds, then some whose tools ask people, then sessions, then fan-outs whose owners stop single calls (by default one of each per
 * three seeds), and checks every law. The exit code is 1 after a violation, which is printed with the command that replays it, and 2 for invalid arguments.
 *
 * `--bail` stops at the first violation, and neither shrinks its scenario nor prints totals.
 */
import type { PlanError } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { parseArgs } from "node:util"
import { Scenario, SessionScenario } from "@toolscope/testing/Arbitraries"
import * as Laws from "@toolscope/testing/Laws"
import * as Simulation from "@toolscope/testing/Simulation"

const usage =
  "usage: simulate [--seeds N] [--questions N] [--sessions N] [--stops N] [--from S] [--depth D] [--width W] [--replay JSON] [--json | --bail]"
const show = (violations: ReadonlyArray<Laws.Violation>): string => violations.map(Laws.show).join("\n\n")

const number = (text: string | undefined, otherwise: number, least: number): number => {
  const n = text === undefined ? otherwise : Number(text)
  if (!Number.isInteger(n) || n < least) throw new Error(`expected a whole number from ${least}, got ${text}`)
  return n
}

const replay = async (text: string, json: boolean): Promise<number> => {
  const scenario = Schema.decodeUnknownSync(Schema.fromJsonString(Schema.Union([SessionScenario, Scenario])))(text)
  const run: Effect.Effect<Simulation.Run | Simulation.SessionRun, PlanError.PlanError> =
    "planner" in scenario ? Simulation.runSession(scenario) : Simulation.run(scenario)
  const { events, ledger, violations } = await Effect.runPromise(run)
  if (json) console.log(JSON.stringify({ scenario, events, ledger: ledger.records, violations }, null, 2))
  else {
    for (const event of events) console.log(JSON.stringify(event))
    console.log(violations.length === 0 ? "\nevery law holds" : `\n${show(violations)}`)
  }
  return violations.length === 0 ? 0 : 1
}

type Found = Simulation.Failure | Simulation.Failure<Simulation.SessionRun>

/** Runs `count` seeds of one kind, and shows the progress. */
const count = async <S extends { readonly failures: ReadonlyArray<Found> }>(
  what: string,
  seeds: number,
  run: (onRun: (done: number, failed: number) => void) => Effect.Effect<S>
) => {
  const started = performance.now()
  let told = started
  const elapsed = () => (performance.now() - started) / 1000
  const { failures, ...summary } = await Effect.runPromise(
    run((done, failed) => {
      if (!process.stderr.isTTY || performance.now() - told < 500) return
      told = performance.now()
      const speed = Math.round(done / elapsed())
      process.stderr.write(`\r${done} of ${seeds} ${what}, ${failed} failed, ${speed} a second `)
    })
  )
  if (process.stderr.isTTY) process.stderr.write("\r\u001b[K")
  const seconds = elapsed()
  const violations = failures.reduce((n, { run }) => n + run.violations.length, 0)
  const time = { seconds: Number(seconds.toFixed(1)), perSecond: Math.round(seeds / Math.max(seconds, 0.001)) }
  return { numbers: { ...summary, violations, ...time }, failures }
}

const explore = async (
  options: Simulation.Options & { from: number },
  seeds: number,
  asking: number,
  sessions: number,
  stops: number,
  json: boolean
): Promise<number> => {
  const fanouts = await count("seeds", seeds, (onRun) => Simulation.runSeeds(seeds, { ...options, onRun }))
  // runs with questions and sessions have their own default sizes
  const { from } = options
  const asked = await count("seeds that ask", asking, (onRun) =>
    Simulation.runSeeds(asking, { from, questions: true, onRun })
  )
  const planned = await count("sessions", sessions, (onRun) => Simulation.runSessions(sessions, { from, onRun }))
  const stopped = await count("seeds that stop calls", stops, (onRun) =>
    Simulation.runSeeds(stops, { ...options, callStops: true, onRun })
  )
  const failures: ReadonlyArray<Found> = [
    ...fanouts.failures,
    ...asked.failures,
    ...planned.failures,
    ...stopped.failures
  ]
  const violations = [fanouts, asked, planned, stopped].reduce((sum, { numbers }) => sum + numbers.violations, 0)
  if (json) {
    const shown = failures.map(({ replay, seed, smallest }) => ({ seed, violations: smallest.violations, replay }))
    console.log(
      JSON.stringify(
        {
          ...fanouts.numbers,
          violations,
          questions: asked.numbers,
          planners: planned.numbers,
          callStops: stopped.numbers,
          failures: shown
        },
        null,
        2
      )
    )
  } else {
    for (const numbers of [fanouts.numbers, asked.numbers, planned.numbers, stopped.numbers]) {
      for (const [name, value] of Object.entries(numbers))
        console.log(`${name.padEnd(12)}${value.toLocaleString("en")}`)
      console.log("")
    }
    for (const { replay, seed, smallest } of failures) {
      console.log(`seed ${seed}, shrunk:\n${show(smallest.violations)}\n${replay}\n`)
    }
  }
  return violations === 0 ? 0 : 1
}

/** Runs the same scenarios as `explore`, until the first violation. */
const bail = async (
  options: Simulation.Options & { from: number },
  seeds: number,
  asking: number,
  sessions: number,
  stops: number
): Promise<number> => {
  type Run = (seed: number) => Effect.Effect<Simulation.Run | Simulation.SessionRun, PlanError.PlanError>
  const kinds: ReadonlyArray<readonly [string, number, Run]> = [
    ["seed", seeds, (seed) => Effect.flatMap(Simulation.scenarioOf(seed, options), Simulation.run)],
    [
      "seed with questions",
      asking,
      (seed) => Effect.flatMap(Simulation.scenarioOf(seed, { questions: true }), Simulation.run)
    ],
    ["session", sessions, (seed) => Effect.flatMap(Simulation.sessionOf(seed), Simulation.runSession)],
    [
      "seed that stops calls",
      stops,
      (seed) => Effect.flatMap(Simulation.scenarioOf(seed, { ...options, callStops: true }), Simulation.run)
    ]
  ]
  // the kinds take turns, so a fault that only sessions reveal shows early too
  for (let i = 0; i < Math.max(seeds, asking, sessions, stops); i++) {
    for (const [kind, total, run] of kinds) {
      if (i >= total) continue
      const { scenario, violations } = await Effect.runPromise(run(options.from + i))
      const [first] = violations
      if (first === undefined) continue
      console.log(`violation: ${first.law} ${first.name} (${kind} ${options.from + i})`)
      console.log(`${show(violations)}\n${Simulation.replayLine(scenario)}`)
      return 1
    }
  }
  console.log("every law holds")
  return 0
}

const main = async (args: ReadonlyArray<string>): Promise<number> => {
  const text = { type: "string" } as const
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        seeds: text,
        questions: text,
        sessions: text,
        stops: text,
        from: text,
        depth: text,
        width: text,
        replay: text,
        bail: { type: "boolean" },
        json: { type: "boolean" }
      }
    })
    const { json = false } = values
    if (values.replay !== undefined) return await replay(values.replay, json)
    const options = {
      from: number(values.from, 0, 0),
      depth: number(values.depth, 3, 0),
      width: number(values.width, 3, 1)
    }
    const seeds = number(values.seeds, 1000, 0)
    const third = Math.ceil(seeds / 3)
    const asking = number(values.questions, third, 0)
    const sessions = number(values.sessions, third, 0)
    const stops = number(values.stops, third, 0)
    if (values.bail === true) return await bail(options, seeds, asking, sessions, stops)
    return await explore(options, seeds, asking, sessions, stops, json)
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${usage}`)
    return 2
  }
}

if (import.meta.main) process.exitCode = await main(process.argv.slice(2))
