/**
 * The simulated requests of one turn: three searches, of which two must respond, and two optional look-ups.
 *
 * The latencies are invented. A seed fixes the fate of every request, so each way of waiting meets the same ones.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"

export const searches: ReadonlyArray<string> = ["web", "news", "archive"]
export const lookUps: ReadonlyArray<string> = ["map", "photos"]
export const searchesNeeded = 2

const medianMillis = 400
const sigma = 0.6
const slowFactor = 10
const shares = { slow: 0.03, fails: 0.02, hangs: 0.01 }

export type Fate = { readonly _tag: "Responds" | "Fails"; readonly millis: number } | { readonly _tag: "Hangs" }

/** The fate of each request, by the name of its tool. */
export type Turn = Readonly<Record<string, Fate>>

/** A standard normal variable, by the Box-Muller transform. */
const normal: Effect.Effect<number> = Effect.zipWith(
  Random.next,
  Random.next,
  (radius, angle) => Math.sqrt(-2 * Math.log(1 - radius)) * Math.cos(2 * Math.PI * angle)
)

const fate: Effect.Effect<Fate> = Effect.zipWith(normal, Random.next, (deviation, lot): Fate => {
  const millis = medianMillis * Math.exp(sigma * deviation)
  if (lot < shares.hangs) return { _tag: "Hangs" }
  if (lot < shares.hangs + shares.fails) return { _tag: "Fails", millis: Math.round(millis) }
  const isSlow = lot >= 1 - shares.slow
  return { _tag: "Responds", millis: Math.round(isSlow ? millis * slowFactor : millis) }
})

const turn: Effect.Effect<Turn> = Effect.all(Object.fromEntries([...searches, ...lookUps].map((name) => [name, fate])))

export const drawTurns = (count: number, seed: number): Effect.Effect<ReadonlyArray<Turn>> =>
  Random.withSeed(Effect.replicateEffect(turn, count), seed)

export const send = (fate: Fate): Effect.Effect<string, string> => {
  if (fate._tag === "Hangs") return Effect.never
  return Effect.delay(fate._tag === "Fails" ? Effect.fail("503") : Effect.succeed("found"), fate.millis)
}
