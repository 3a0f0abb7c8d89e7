/**
 * Seeded random numbers. A simulation has no other source of randomness, so the same seed always gives the same run.
 */
import { IdSource } from "@toolscope/core/internal/shared/sweep"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"

/** The generator of Effect's `Random.withSeed`, as a value. */
export const makeSeededRandom = (seed: string | number): Random.Random =>
  Effect.runSync(
    Effect.withFiber((fiber) => Effect.succeed(fiber.getRef(Random.Random))).pipe(Random.withSeed(String(seed)))
  )

/** Seeds Effect's `Random`, and makes Toolscope draw its ids from the same generator. */
export const addSeed =
  (seed: string | number) =>
  <R>(context: Context.Context<R>): Context.Context<R> => {
    const random = makeSeededRandom(seed)
    return context.pipe(Context.add(Random.Random, random), Context.add(IdSource, random))
  }

/** A whole number from 0 to `limit - 1`. */
export const randomIntBelow = (random: Random.Random, limit: number): number =>
  Math.floor(random.nextDoubleUnsafe() * limit)
