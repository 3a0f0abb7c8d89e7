/**
 * Judges the changed runs of one sweep. A verdict may need a further run: to find the lines, to excuse a hang, or to follow an abort.
 */
import * as Effect from "effect/Effect"
import { isObjectKeyword } from "effect/Predicate"
import { type Change, interruptAt } from "./change.ts"
import type { RaceError } from "./error.ts"
import { longMillis } from "./io/timeout.ts"
import { watchingOrigins } from "./origins.ts"
import type { Played } from "./play.ts"
import { failureOf } from "./report/failure.ts"
import type { Manner, Runner } from "./runner.ts"

export interface Tried extends Pick<Played, "changes" | "isReached"> {
  readonly hasPendingTimer: boolean
  /** The setup has returned the very object of the plain run. */
  readonly hasSameEnv: boolean
}

export interface Findings {
  readonly tried: Array<Tried>
  /** The actors without which another never ends. */
  readonly needed: Set<string>
  /** The runs whose invariant holds at first, but not once the timers of an aborted promise have fired. */
  readonly failingLater: Array<ReadonlyArray<Change>>
}

/** Succeeds with `undefined` if no program could pass this run. */
export type Attempt = (changes: ReadonlyArray<Change>, manner?: Manner) => Effect.Effect<Played | undefined, RaceError>

/** Repeats a failed run, to find its lines. */
export const failIfWrong = Effect.fnUntraced(function* (
  runner: Runner,
  played: Played,
  plain: Played,
  manner: Manner
): Effect.fn.Return<void, RaceError> {
  const { actors, changes, problem } = played
  if (problem === undefined) return
  const repeat = runner.play(changes, { ...manner, hasLines: true, isKnownToHang: problem._tag === "Hung" })
  const again = actors.length > 0 ? yield* watchingOrigins(repeat) : played
  if (again.problem?._tag === problem._tag) return yield* failureOf(again.problem, again, plain, runner.options)
  return yield* failureOf(problem, played, plain, runner.options, "unsteady")
})

export const makeAttempts = (
  runner: Runner,
  plain: Played,
  delayMillis: number
): { readonly attempt: Attempt; readonly findings: Findings } => {
  const usual: Manner = { delayMillis, ofPlainRun: plain.offClock }
  const findings: Findings = { tried: [], needed: new Set(), failingLater: [] }
  const followed = new Set<string>()

  /** No writer can tell its reader of a stop that comes before its first step. */
  const isNeeded = Effect.fnUntraced(function* (victim: string, { stuck = [] }: Played) {
    if (stuck.length === 0 || stuck.includes(victim)) return false
    const point = interruptAt(victim, `step #1 of ${victim}`)
    const without = yield* runner.play([{ point }], { ...usual, isKnownToHang: true })
    return stuck.every((actor) => without.stuck?.includes(actor))
  })

  /** A promise may act long after its abort. That gets a run of its own, because waiting hides a leak from an invariant that counts work. */
  const followAbort = Effect.fnUntraced(function* ({ changes, interrupted, signs }: Played) {
    const victim = interrupted.find((actor) =>
      changes.some(({ point }) => point.startsWith(interruptAt(actor, "wait #")))
    )
    if (victim === undefined) return
    if (signs?.sleepingPromise === true) {
      const patient: Manner = { ...usual, awaitsPauses: true }
      return yield* failIfWrong(runner, yield* runner.play(changes, patient), plain, patient)
    }
    const hasNewTimer = signs?.pendingTimer === true && plain.signs?.pendingTimer !== true
    const mayWaitLonger = runner.options.slowBy === undefined && changes.length === 1
    if (!hasNewTimer || !mayWaitLonger || followed.has(victim)) return
    followed.add(victim)
    // only a warning, because the timer may as well end a cool-down
    const later = yield* runner.play(changes, { ...usual, delayMillis: longMillis })
    if (later.problem !== undefined) findings.failingLater.push(changes)
  })

  const attempt: Attempt = Effect.fnUntraced(function* (changes, manner = {}) {
    const victim = changes.length === 1 ? plain.earlyStops.get(changes[0]!.point) : undefined
    if (victim !== undefined && findings.needed.has(victim)) return undefined
    const played = yield* runner.play(changes, { ...usual, ...manner })
    if (victim !== undefined && (yield* isNeeded(victim, played))) return void findings.needed.add(victim)
    findings.tried.push({
      changes,
      isReached: played.isReached,
      hasPendingTimer: played.signs?.pendingTimer === true,
      hasSameEnv: isObjectKeyword(played.env) && played.env === plain.env
    })
    yield* failIfWrong(runner, played, plain, usual)
    yield* followAbort(played)
    return played
  })

  return { attempt, findings }
}
