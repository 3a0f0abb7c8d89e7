/**
 * Judges one scenario, from the ledger and from how the process of the runner ended.
 */
import type { About, Result } from "./result.ts"
import { usesShell } from "./commands.ts"
import { usesMcp } from "./server.ts"
import { replansIn } from "./replans.ts"
import * as Ledger from "../Ledger.ts"
import type * as Scenario from "../Scenario.ts"
import * as Score from "../Score.ts"

/** How the process of a runner ended. */
export interface Ended {
  /** `false` if the runner did not load in time, or if its process died before that. */
  readonly isReady: boolean
  readonly killed: boolean
  /** The last output of the process. */
  readonly printed: string
}

export const missingOf = (
  { callsMcp, can, hasShell, replans }: About,
  scenario: Scenario.Scenario
): ReadonlyArray<string> => [
  ...scenario.needs.filter((need) => !can.includes(need)),
  ...(replans !== true && replansIn(scenario).length > 0 ? ["replan"] : []),
  ...(callsMcp !== true && scenario.steps.some(usesMcp) ? ["mcp"] : []),
  ...(hasShell !== true && scenario.steps.some(usesShell) ? ["shell"] : [])
]

export const notApplicable = (runner: About, scenario: Scenario.Scenario): Result => ({
  runner,
  scenario: scenario.name,
  verdict: "n/a",
  score: undefined,
  killed: false,
  error: `the runner does not support ${missingOf(runner, scenario).join(", ")}`
})

const linesOf = (text: string): ReadonlyArray<Ledger.Line> | undefined => {
  try {
    return Ledger.parse(text)
  } catch {
    return undefined
  }
}

/** Compares what a runner claims with what its tools wrote into the ledger. */
export const judge = (
  module: string,
  scenario: Scenario.Scenario,
  text: string,
  { isReady, killed, printed }: Ended
): Result => {
  const parsed = linesOf(text)
  const lines = parsed ?? []
  const line = lines.find((each) => each.what === "runner")
  const runner: About = {
    module,
    name: line?.name ?? module,
    version: line?.version,
    settings: line?.settings,
    can: line?.can ?? [],
    ...(line?.replans === true && { replans: true }),
    ...(line?.callsMcp === true && { callsMcp: true }),
    ...(line?.hasShell === true && { hasShell: true })
  }
  const broken = (error: string): Result => ({
    runner,
    scenario: scenario.name,
    verdict: "broken",
    score: undefined,
    killed,
    error
  })
  const fault = lines.find((each) => each.what === "notARunner")
  if (fault !== undefined) return broken(fault.error)
  if (parsed === undefined || (isReady && line === undefined)) {
    return broken("the ledger is damaged: something other than the eval has written into it")
  }
  if (line === undefined) return broken(`the module did not load: ${printed.trim()}`)
  if (missingOf(runner, scenario).length > 0) return notApplicable(runner, scenario)
  // a runner that ends the process also ends our watch over its tools
  const isWatched = lines.some((each) => each.what === "watched")
  if (!isReady || (!isWatched && !killed)) {
    return broken(`the process ended before the scenario was over: ${printed.trim()}`)
  }
  const last = lines.findLast(({ what }) => what === "turn" || what === "answered" || what === "returned")
  if (!isWatched && last?.what === "returned") {
    return broken(
      "the runner returned, but then blocked its process until the watchdog killed it, so nobody could observe its tools"
    )
  }
  const score = Score.score(scenario, lines)
  return {
    runner,
    scenario: scenario.name,
    verdict: score.marks.every(({ verdict }) => verdict === "passed") ? "passed" : "failed",
    score,
    killed,
    error: undefined
  }
}
