import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { IdSource } from "../src/internal/data/randomIds.ts"

/** As `Random.withSeed`, but run ids and salts follow from the seed too. */
export const withSeededIds =
  (seed: string | number) =>
  <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    effect.pipe(Effect.provideServiceEffect(IdSource, Random.Random), Random.withSeed(seed))
