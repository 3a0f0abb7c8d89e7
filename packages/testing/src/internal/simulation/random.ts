/**
 * Seeded random numbers. A simulation has no other source of randomness, so the same seed always gives the same run.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"

/** The generator of Effect's `Random.withSeed`, as a value. */
export const makeSeededRandom = (seed: string | number): Random.Random =>
  Effect.runSync(
    Effect.withFiber((fiber) => Effect.succeed(fiber.getRef(Random.Random))).pipe(Random.withSeed(String(seed)))
  )

/** A whole number from 0 to `limit - 1`. */
export const randomIntBelow = (random: Random.Random, limit: number): number =>
  Math.floor(random.nextDoubleUnsafe() * limit)
