/** Seeded choices. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"

export interface Dice {
  /** A number from 0 up to 1. */
  readonly next: () => number
  readonly chance: (probability: number) => boolean
  readonly pick: <A>(choices: ReadonlyArray<A>) => A
}

export const makeDice = (seed: string): Dice => {
  const random = Effect.runSync(Random.withSeed(Random.Random, seed))
  const next = (): number => random.nextDoubleUnsafe()
  return {
    next,
    chance: (probability) => next() < probability,
    pick: (choices) => choices[Math.floor(next() * choices.length)]!
  }
}
