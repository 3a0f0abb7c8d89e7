/**
 * Warnings that a passing sweep proves less than it seems to. Correct code can cause them too, so none fails a sweep.
 * Pure.
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import type { Findings, TriedRun } from "../attempts.ts"
import { formatChange } from "../change.ts"
import { longTimerMillis } from "../io/timeout.ts"
import type { RunResult } from "../play.ts"
import type { OffClockTimer } from "../stage.ts"
import type { RaceOptions } from "../types.ts"
import { showOptions } from "./failure.ts"
import { showLine } from "./locations.ts"
import { showExit } from "./values.ts"

/** A whole sweep whose invariant always held. */
export interface PassedSweep extends Findings {
  readonly delayMillis: number
  readonly options: RaceOptions
  readonly pairsLeft: number
  readonly plainRun: RunResult
  /** The longest real timer that a delay outlasts. */
  readonly outlastedMillis: number
  readonly steps: "own" | "all"
  readonly unhandledError: string | undefined
}

/** The shortest real timer that neither the plain run nor a delay has outlasted. */
export const findUnreachedTimer = ({ plainRun, outlastedMillis }: PassedSweep): OffClockTimer | undefined =>
  plainRun.offClock.timers
    .filter(({ hasFired, length }) => !hasFired && length > outlastedMillis)
    .sort((a, b) => a.length - b.length)[0]

export const showUnreachedTimer = ({ length, line }: OffClockTimer): string =>
  `no delay outlasted the timer of ${length} ms${line === undefined ? "" : ` at ${showLine(line)}`}: to try that, set slowBy and patience above it`

export const showPlainExit = (actor: string, exit: Exit.Exit<unknown, unknown>): string =>
  `in the plain run, ${actor} ${showExit(exit)}`

/** Only a `TypeError` or a `ReferenceError` counts. Any other defect may be intended, such as a refusal inside `Effect.promise`. */
const isProgrammingError = (reason: Cause.Reason<unknown>): boolean =>
  Cause.isDieReason(reason) && [TypeError, ReferenceError].some((kind) => reason.defect instanceof kind)

/**
 * Whether a run missed its change because it shares state with the plain run. Real input may shift any point but a sleep,
 * so only a missed sleep, or the same object from the setup, counts as evidence.
 */
const suggestsSharedState = ({
  changes: [change, second],
  sharesSetupResult,
  wereChangesReached
}: TriedRun): boolean => {
  const isSimple = second === undefined && change?.wakeUps === undefined
  if (wereChangesReached || !isSimple) return false
  return sharesSetupResult || change?.point.startsWith("slow sleep ") === true
}

/** The message of each warning, by its kind. */
export const collectWarnings = (sweep: PassedSweep): ReadonlyMap<string, string> => {
  const { delayMillis, runsFailingLater, options, plainRun, triedRuns } = sweep
  const warnings = new Map<string, string>()
  const exitWithBug = Object.entries(plainRun.exits).find(
    ([, exit]) => Exit.isFailure(exit) && exit.cause.reasons.some(isProgrammingError)
  )
  if (exitWithBug !== undefined) warnings.set("slip", showPlainExit(...exitWithBug))
  if (triedRuns.some(suggestsSharedState))
    warnings.set(
      "sharing",
      "later runs did not repeat the first. Do they share a Layer or other state? Pass it as layer, or make it in setup"
    )
  if (plainRun.warningSigns?.lateWorkers === true)
    warnings.set(
      "lateWorkers",
      "the workers' waits came after the last actor had ended, so none was slow. Let an actor wait for the workers"
    )
  if (plainRun.warningSigns?.closedService === true)
    warnings.set(
      "closedService",
      "its setup returns a service whose workers have already ended. Pass the Layer as layer, not to Effect.provide"
    )
  const unreachedTimer = findUnreachedTimer(sweep)
  // a shorter `slowBy` says that the test is not about this timer
  const wantedMillis = options.slowBy === undefined ? Infinity : delayMillis
  if (unreachedTimer !== undefined && unreachedTimer.length < wantedMillis)
    warnings.set("limit", showUnreachedTimer(unreachedTimer))
  if (runsFailingLater[0] !== undefined) {
    const run = showOptions(runsFailingLater[0].map(formatChange), { ...options, slowBy: longTimerMillis })
    warnings.set("failingLater", `it fails once the timers of an aborted promise have fired: { ${run} }`)
  }
  return warnings
}
