/**
 * Plays turns in virtual time, so the figures do not depend on the machine.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { lookUps, searches, searchesNeeded, type Turn } from "./requests.ts"
import type { Way } from "./ways.ts"

export interface Result {
  readonly name: string
  /** The time of each turn in milliseconds, in ascending order. */
  readonly times: ReadonlyArray<number>
  /** The share of the turns that got enough searches. */
  readonly answered: number
  /** The share of the look-ups whose results arrived. */
  readonly lookUps: number
  /** The mean for a turn, including the request that made its calls. */
  readonly modelRequests: number
}

const play = Effect.fnUntraced(function* (way: Way, turn: Turn) {
  const fiber = yield* Effect.forkChild(Effect.timed(way.wait(turn)))
  yield* TestClock.adjust("2 minutes")
  const [time, { modelRequests, results }] = yield* Fiber.join(fiber)
  const countOf = (names: ReadonlyArray<string>): number => names.filter((name) => results.includes(name)).length
  return {
    millis: Duration.toMillis(time),
    answered: countOf(searches) >= searchesNeeded ? 1 : 0,
    lookUps: countOf(lookUps) / lookUps.length,
    modelRequests
  }
}, Effect.provide(TestClock.layer()))

export const simulate = Effect.fnUntraced(function* (way: Way, turns: ReadonlyArray<Turn>): Effect.fn.Return<Result> {
  const played = yield* Effect.forEach(turns, (turn) => play(way, turn))
  const meanOf = (key: keyof (typeof played)[number]): number =>
    played.reduce((sum, each) => sum + each[key], 0) / played.length
  return {
    name: way.name,
    times: played.map(({ millis }) => millis).sort((a, b) => a - b),
    answered: meanOf("answered"),
    lookUps: meanOf("lookUps"),
    modelRequests: meanOf("modelRequests")
  }
})

/** The time within which this share of the turns has ended. */
export const percentile = ({ times }: Result, share: number): number => times[Math.ceil(share * times.length) - 1]!
