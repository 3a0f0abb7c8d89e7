/**
 * The pauses that services ask for. All attempts of a limit respect them, whatever session or request they belong to.
 *
 * - **Each process remembers.** A provided store only spreads a pause to the other processes, so its failure refuses no attempt.
 */
import { CallError } from "@toolscope/core"
import { baseClockOf, type Parking } from "@toolscope/core/internal/shared/limits"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Random from "effect/Random"
import { perStore } from "./own.ts"
import { readPause, sharedStore, type Store, storePause } from "./rateLimiter.ts"

/** When each pause ends, by the key of its limit. Times of two clocks cannot be compared. */
const pausesOf = perStore((_: Clock.Clock) => new Map<string, number>())

export const lineOfPause = (key: string): string => `${key}:pause`

const storeTimeoutMillis = 1_000

const ifShared = (use: (store: Store) => Effect.Effect<void, unknown>): Effect.Effect<void> =>
  Effect.flatMap(sharedStore, (store) =>
    store === undefined
      ? Effect.void
      : Effect.ignoreCause(
          Effect.timeout(
            Effect.suspend(() => use(store)),
            storeTimeoutMillis
          )
        )
  )

/**
 * Waits for the pause and for `inTurn`, then runs `reach`. Refuses the attempt if the pause takes longer than `longest`
 * milliseconds. Waiting attempts continue at random moments within the next quarter of the pause.
 */
export const respectingPauses = <A, E, R>(
  key: string,
  longest: number,
  parking: Parking,
  inTurn: Effect.Effect<void, CallError.NotReached>,
  reach: Effect.Effect<A, E, R>
): Effect.Effect<A, E | CallError.NotReached, R> =>
  Effect.clockWith((clock) => {
    const pauses = pausesOf(baseClockOf(clock))
    const left = (): number => {
      const millis = (pauses.get(key) ?? 0) - clock.currentTimeMillisUnsafe()
      if (millis <= 0) pauses.delete(key)
      return Math.max(0, millis)
    }
    const pause: Effect.Effect<void, CallError.NotReached> = Effect.suspend(() => {
      const millis = left()
      if (millis === 0) return Effect.void
      if (millis > longest)
        return Effect.fail(
          new CallError.NotReached({ why: `the service of ${key} asked for a pause`, retryAfterMillis: millis })
        )
      const wait = Effect.flatMap(Random.next, (random) => Effect.sleep(Math.ceil(millis * (1 + random / 4))))
      return parking
        .park(lineOfPause(key))
        .pipe(Effect.andThen(wait), Effect.andThen(parking.unpark(constVoid)), Effect.andThen(pause))
    })
    const note = (millis: number): void => {
      if (millis > left()) pauses.set(key, clock.currentTimeMillisUnsafe() + millis)
    }
    const learn = ifShared((store) => Effect.map(readPause(store, lineOfPause(key)), note))
    // a pause may begin while the attempt waits for its turn
    const admitted: Effect.Effect<void, CallError.NotReached> = Effect.andThen(
      pause.pipe(Effect.andThen(inTurn), Effect.andThen(learn)),
      Effect.suspend(() => (left() === 0 ? Effect.void : admitted))
    )
    const remember = (cause: Cause.Cause<unknown>) =>
      Effect.suspend(() => {
        const millis = Math.max(0, ...cause.reasons.map(askedBy))
        if (millis <= left()) return Effect.void
        note(millis)
        return ifShared((store) => storePause(store, lineOfPause(key), millis))
      })
    return Effect.andThen(admitted, Effect.tapCause(reach, remember))
  })

const askedBy = (reason: Cause.Reason<unknown>): number => {
  const error = Cause.isFailReason(reason) ? reason.error : Cause.isDieReason(reason) ? reason.defect : undefined
  return CallError.isHeldBack(error) ? 0 : CallError.retryAfterMillis(error)
}
