/**
 * Draws the random part of run ids and idempotency keys. It comes from `crypto`, because an application may seed
 * Effect's `Random`, and two orders would then share a key.
 */
import * as Context from "effect/Context"
import type * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"

/** Replaces `crypto` in a sweep or a simulation, whose runs must be repeatable. */
export const IdSource: Context.Reference<Random.Random | undefined> = Context.Reference<Random.Random | undefined>(
  "@toolscope/core/internal/IdSource",
  { defaultValue: () => undefined }
)

const digitCount = 16

const drawBytes = (source: Random.Random | undefined): Iterable<number> =>
  source === undefined
    ? crypto.getRandomValues(new Uint8Array(digitCount))
    : Array.from({ length: digitCount }, () => Math.floor(source.nextDoubleUnsafe() * 256))

/** Appends a random suffix to `name`. */
export const newId = (name: string, fiber: Fiber.Fiber<unknown, unknown>): string => {
  let id = `${name}_`
  for (const byte of drawBytes(fiber.getRef(IdSource))) id += (byte >> 3).toString(32)
  return id
}

/** The `Random` that a job gives its code (`job/replay/random.ts`). */
export interface SeededByJob extends Random.Random {
  readonly isSeededByJob: true
}

/** The `Random` in these services, unless it is Effect's default, or comes from a sweep or a job. */
export const findApplicationRandom = (services: Context.Context<never>): Random.Random | undefined => {
  const random = Context.getOrUndefined(services, Random.Random)
  const isOurs = random === undefined || random === Context.get(services, IdSource) || "isSeededByJob" in random
  return isOurs ? undefined : random
}

/** The random part of a job's idempotency keys. Call it in a replay too, so that a seeded job draws the same numbers. */
export const newSalt = (fiber: Fiber.Fiber<unknown, unknown>): string => {
  // Draw a salt's bytes from `Random` and drop them. A stored job under a seed relies on the numbers that follow them.
  const providedRandom = findApplicationRandom(fiber.context)
  if (providedRandom !== undefined) drawBytes(providedRandom)
  return newId("", fiber)
}

/** The seed of a job's `Random`. A sweep or a simulation has no secrets and needs none, so its ids do not shift. */
export const newSeed = (fiber: Fiber.Fiber<unknown, unknown>): string | undefined =>
  fiber.getRef(IdSource) === undefined ? newId("", fiber) : undefined
