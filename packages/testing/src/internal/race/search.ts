/**
 * Chooses the runs of a sweep: the plain one, then each change alone. Changes that make the clearest report come first.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { defaultPatience } from "../faults/realTime.ts"
import { type Change, isAction, parseChange, type Rank, startLast } from "./change.ts"
import type { RaceError } from "./error.ts"
import { watchingLines } from "./lines.ts"
import { watchingOrigins } from "./origins.ts"
import { play, type Played } from "./play.ts"
import { failureOf, notReached } from "./report/failure.ts"
import { summaryOf, type Tried } from "./report/summary.ts"
import type { AnySubject, RaceOptions, RacesSwept } from "./types.ts"

/** With the default `drain`, a stopped call that ends this late is not left behind. */
const mostMillisWithTools = 1_500

/** The most early ends that are tried for one delay. */
const mostWakeUps = { own: 4, all: 12 }

const delayAfter = ({ millis, tools }: Played): number =>
  Math.min(millis + 1, tools.length === 0 ? Infinity : mostMillisWithTools)

type Attempt = (change: Change, hasLines?: boolean) => Effect.Effect<Played, RaceError>

const tryEveryChange = Effect.fnUntraced(function* (
  attempt: Attempt,
  plain: Played,
  steps: "own" | "all",
  hasLongDelays: boolean
): Effect.fn.Return<void, RaceError> {
  const wakeUpsDuring = new Map<string, number>()
  const endEarly = Effect.fnUntraced(function* (change: Change, first: number, last: number) {
    const end = Math.min(last + 1, first + mostWakeUps[steps])
    for (let wakeUps = first; wakeUps < end; wakeUps++) yield* attempt({ ...change, wakeUps })
  })
  for (const point of [...plain.points.wait, ...plain.points.call])
    wakeUpsDuring.set(point, (yield* attempt({ point })).wakeUps)

  // an actor can arrive at the moments of a run that has begun without it
  const withoutOne = yield* Effect.forEach(plain.actors.length > 1 ? plain.actors : [], (actor) =>
    attempt({ point: startLast(actor) }, true)
  )
  const tryMoments = (rank: Rank) => {
    const starts = withoutOne.flatMap(({ points }) => points[rank]).filter((point) => isAction("start", { point }))
    return Effect.forEach([...plain.points[rank], ...starts], (point) => attempt({ point }), { discard: true })
  }
  yield* tryMoments("own")
  // the whole delay has already ended after the last wake-up
  for (const point of plain.points.wait) yield* endEarly({ point }, 1, wakeUpsDuring.get(point)! - 1)
  if (steps === "all") yield* tryMoments("library")

  for (const point of hasLongDelays ? plain.points.wait : []) {
    const { wakeUps } = yield* attempt({ point, isLong: true })
    yield* endEarly({ point, isLong: true }, wakeUpsDuring.get(point)! + 1, wakeUps)
  }
})

export const search = Effect.fnUntraced(function* (
  subject: AnySubject,
  options: RaceOptions
): Effect.fn.Return<RacesSwept, RaceError, any> {
  const { only, patience = defaultPatience, seed = 0, slowBy } = options
  const hasOwnPatience = options.patience !== undefined
  const common = { context: yield* Effect.context<any>(), hasOwnPatience, outlasted: new Set<string>(), patience, seed }
  const run = (
    change: Change | undefined,
    delayMillis: number,
    hasLines: boolean,
    isKnownToHang = false
  ): Effect.Effect<Played> => {
    const played = Effect.callback<Played>((resume, signal) => {
      const ended = play(subject, { ...common, change, delayMillis, hasLines, isKnownToHang, signal })
        .then(Effect.succeed, Effect.die)
        .then(resume)
      // an interrupted sweep still tears its run down
      return Effect.promise(() => ended)
    })
    return hasLines ? watchingLines(played) : played
  }

  /** Repeats a failed run, to find its lines. */
  const failIfWrong = Effect.fnUntraced(function* (played: Played, delayMillis: number) {
    if (played.problem === undefined) return
    const hasRaced = played.actors.length > 0
    const hasHung = played.problem._tag === "Hung"
    const again = hasRaced ? yield* watchingOrigins(run(played.change, delayMillis, true, hasHung)) : played
    if (again.problem?._tag === played.problem._tag) return yield* failureOf(again.problem, again, options)
    return yield* failureOf(played.problem, played, options, "unsteady")
  })

  const plain = yield* run(undefined, 0, true)
  const chosen = only?.[0] === undefined ? undefined : parseChange(only[0])
  if (chosen === undefined) yield* failIfWrong(plain, 0)

  const delayMillis = slowBy === undefined ? delayAfter(plain) : Duration.toMillis(slowBy)
  const tried: Array<Tried> = []
  const attempt: Attempt = Effect.fnUntraced(function* (change, hasLines = false) {
    const played = yield* run(change, delayMillis, hasLines)
    tried.push({ change, isReached: played.isReached })
    yield* failIfWrong(played, delayMillis)
    return played
  })

  const hasTools = plain.tools.length > 0
  const steps = options.steps ?? (hasTools ? "own" : "all")
  // a call that times out leaves a loose end, which only `everyFault` can judge
  const hasLongDelays = !hasTools && slowBy === undefined
  if (only === undefined) yield* tryEveryChange(attempt, plain, steps, hasLongDelays)
  if (chosen !== undefined && !(yield* attempt(chosen)).isReached) return yield* notReached(chosen)
  return { runs: tried.length + 1, summary: summaryOf({ delayMillis, hasLongDelays, only, plain, steps, tried }) }
})
