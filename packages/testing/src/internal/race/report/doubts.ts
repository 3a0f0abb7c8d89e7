/**
 * The signs that a pass proves less than it seems to. Honest programs show them too, so none fails a sweep. Pure.
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import type { Findings, Tried } from "../attempts.ts"
import { nameOf } from "../change.ts"
import { longMillis } from "../io/timeout.ts"
import type { Played } from "../play.ts"
import type { Limit } from "../stage.ts"
import type { RaceOptions } from "../types.ts"
import { showOptions } from "./failure.ts"
import { showLine } from "./places.ts"
import { showExit } from "./values.ts"

/** A whole sweep whose invariant always held. */
export interface Passed extends Findings {
  readonly delayMillis: number
  readonly options: RaceOptions
  readonly pairsLeft: number
  readonly plain: Played
  /** The longest real timer that a delay outlasts. */
  readonly reach: number
  readonly steps: "own" | "all"
  readonly stray: string | undefined
}

/** The shortest real timer that neither the plain run nor a delay has outlasted. */
export const findUnreachedLimit = ({ plain, reach }: Passed): Limit | undefined =>
  plain.offClock.limits
    .filter(({ hasFired, length }) => !hasFired && length > reach)
    .sort((a, b) => a.length - b.length)[0]

export const showUnreached = ({ length, line }: Limit): string =>
  `no delay outlasted the timer of ${length} ms${line === undefined ? "" : ` at ${showLine(line)}`}: to try that, set slowBy and patience above it`

export const showPlainExit = (actor: string, exit: Exit.Exit<unknown, unknown>): string =>
  `in the plain run, ${actor} ${showExit(exit)}`

/** Any other defect may be meant, such as a refusal inside `Effect.promise`. */
const isSlip = (reason: Cause.Reason<unknown>): boolean =>
  Cause.isDieReason(reason) && [TypeError, ReferenceError].some((kind) => reason.defect instanceof kind)

/** Real input may shift any point but a sleep. */
const suggestsSharing = ({ changes: [change, second], hasSameEnv, isReached }: Tried): boolean => {
  const isSimple = second === undefined && change?.wakeUps === undefined
  if (isReached || !isSimple) return false
  return hasSameEnv || change?.point.startsWith("slow sleep ") === true
}

/** The words of each doubt, by its kind. */
export const doubtsOf = (passed: Passed): ReadonlyMap<string, string> => {
  const { delayMillis, failingLater, options, plain, tried } = passed
  const doubts = new Map<string, string>()
  const slipped = Object.entries(plain.exits).find(
    ([, exit]) => Exit.isFailure(exit) && exit.cause.reasons.some(isSlip)
  )
  if (slipped !== undefined) doubts.set("slip", showPlainExit(...slipped))
  if (tried.some(suggestsSharing))
    doubts.set(
      "sharing",
      "later runs did not repeat the first. Do they share a Layer or other state? Pass it as layer, or make it in setup"
    )
  if (plain.signs?.lateWorkers === true)
    doubts.set(
      "lateWorkers",
      "the workers' waits came after the last actor had ended, so none was slow. Let an actor wait for the workers"
    )
  if (plain.signs?.closedService === true)
    doubts.set(
      "closedService",
      "its setup returns a service whose workers have already ended. Pass the Layer as layer, not to Effect.provide"
    )
  const limit = findUnreachedLimit(passed)
  // a shorter `slowBy` says that the test is not about this timer
  const wantedMillis = options.slowBy === undefined ? Infinity : delayMillis
  if (limit !== undefined && limit.length < wantedMillis) doubts.set("limit", showUnreached(limit))
  if (failingLater[0] !== undefined) {
    const run = showOptions(failingLater[0].map(nameOf), { ...options, slowBy: longMillis })
    doubts.set("failingLater", `it fails once the timers of an aborted promise have fired: { ${run} }`)
  }
  return doubts
}
