/**
 * Judges the changed runs of one sweep: those with a delay, pause, late start or interruption that the plain run lacks.
 * A verdict may need a further run: to find the user's source lines, to excuse a hang, or to see what a promise does after its abort.
 */
import * as Effect from "effect/Effect"
import { isObjectKeyword } from "effect/Predicate"
import { type Change, interruptionPoint } from "./change.ts"
import type { RaceError } from "./error.ts"
import { longTimerMillis } from "./io/timeout.ts"
import { watchingOrigins } from "./origins.ts"
import type { RunResult } from "./play.ts"
import { makeRaceReport } from "./report/failure.ts"
import type { RunOptions, Runner } from "./runner.ts"

export interface TriedRun extends Pick<RunResult, "changes" | "wereChangesReached"> {
  readonly hasPendingTimer: boolean
  /** The setup has returned the very object of the plain run. */
  readonly sharesSetupResult: boolean
}

export interface Findings {
  readonly triedRuns: Array<TriedRun>
  /** The actors without which another never ends. */
  readonly essentialActors: Set<string>
  /** The runs whose invariant holds at first, but not once the timers of an aborted promise have fired. */
  readonly runsFailingLater: Array<ReadonlyArray<Change>>
  /** The tools in whose handlers no stop could land, because a handover let them finish. */
  readonly unreachedTools: Set<string>
}

/**
 * Runs the test with these changes. Succeeds with `undefined` if the run is skipped, because it interrupts an actor
 * before its first wait, and others cannot end without that actor.
 */
export type TryChanges = (
  changes: ReadonlyArray<Change>,
  runOptions?: RunOptions
) => Effect.Effect<RunResult | undefined, RaceError>

/** If the run failed, repeats it with tracking of source lines, and fails with the report. */
export const failIfRunFailed = Effect.fnUntraced(function* (
  runner: Runner,
  result: RunResult,
  plainRun: RunResult,
  runOptions: RunOptions
): Effect.fn.Return<void, RaceError> {
  const { actors, changes, problem } = result
  if (problem === undefined) return
  const repeat = runner.play(changes, { ...runOptions, tracksLines: true, isKnownToHang: problem._tag === "Hung" })
  const repeatedRun = actors.length > 0 ? yield* watchingOrigins(repeat) : result
  if (repeatedRun.problem?._tag === problem._tag)
    return yield* makeRaceReport(repeatedRun.problem, repeatedRun, plainRun, runner.options)
  return yield* makeRaceReport(problem, result, plainRun, runner.options, "unsteady")
})

export const makeAttempts = (
  runner: Runner,
  plainRun: RunResult,
  delayMillis: number
): { readonly tryChanges: TryChanges; readonly findings: Findings } => {
  const defaultRunOptions: RunOptions = { delayMillis, plainRunWaits: plainRun.offClock }
  const findings: Findings = {
    triedRuns: [],
    essentialActors: new Set(),
    runsFailingLater: [],
    unreachedTools: new Set()
  }
  const recheckedActors = new Set<string>()

  /**
   * Whether the stuck actors also hang when the interrupted one never runs a step. If so, the hang is no bug:
   * an actor that never ran cannot tell the others that it has stopped.
   */
  const isEssentialActor = Effect.fnUntraced(function* (interruptedActor: string, { stuckActors = [] }: RunResult) {
    if (stuckActors.length === 0 || stuckActors.includes(interruptedActor)) return false
    const point = interruptionPoint(interruptedActor, `step #1 of ${interruptedActor}`)
    const runWithoutActor = yield* runner.play([{ point }], { ...defaultRunOptions, isKnownToHang: true })
    return stuckActors.every((actor) => runWithoutActor.stuckActors?.includes(actor))
  })

  /**
   * A promise may act long after its abort, so this repeats the run and waits longer before the invariant.
   * The first run does not wait, because that would hide a leak from an invariant that counts running work.
   */
  const recheckAfterAbort = Effect.fnUntraced(function* ({ changes, interrupted, warningSigns }: RunResult) {
    const interruptedActor = interrupted.find((actor) =>
      changes.some(({ point }) => point.startsWith(interruptionPoint(actor, "wait #")))
    )
    if (interruptedActor === undefined) return
    if (warningSigns?.sleepingPromise === true) {
      const waitingOptions: RunOptions = { ...defaultRunOptions, awaitsPauses: true }
      return yield* failIfRunFailed(runner, yield* runner.play(changes, waitingOptions), plainRun, waitingOptions)
    }
    const hasNewTimer = warningSigns?.pendingTimer === true && plainRun.warningSigns?.pendingTimer !== true
    const mayWaitLonger = runner.options.slowBy === undefined && changes.length === 1
    if (!hasNewTimer || !mayWaitLonger || recheckedActors.has(interruptedActor)) return
    recheckedActors.add(interruptedActor)
    // A failure here is only a warning, because the timer may just as well end an intended cool-down.
    const longerRun = yield* runner.play(changes, { ...defaultRunOptions, delayMillis: longTimerMillis })
    if (longerRun.problem !== undefined) findings.runsFailingLater.push(changes)
  })

  const tryChanges: TryChanges = Effect.fnUntraced(function* (changes, runOptions = {}) {
    const interruptedActor = changes.length === 1 ? plainRun.earlyInterruptions.get(changes[0]!.point) : undefined
    if (interruptedActor !== undefined && findings.essentialActors.has(interruptedActor)) return undefined
    const result = yield* runner.play(changes, { ...defaultRunOptions, ...runOptions })
    if (interruptedActor !== undefined && (yield* isEssentialActor(interruptedActor, result)))
      return void findings.essentialActors.add(interruptedActor)
    for (const tool of result.unreachedTools) findings.unreachedTools.add(tool)
    findings.triedRuns.push({
      changes,
      wereChangesReached: result.wereChangesReached,
      hasPendingTimer: result.warningSigns?.pendingTimer === true,
      sharesSetupResult: isObjectKeyword(result.env) && result.env === plainRun.env
    })
    yield* failIfRunFailed(runner, result, plainRun, defaultRunOptions)
    yield* recheckAfterAbort(result)
    return result
  })

  return { tryChanges, findings }
}
