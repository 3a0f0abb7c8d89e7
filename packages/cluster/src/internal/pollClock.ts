/**
 * The cluster and its polls keep real time, whichever clock the application has. Otherwise a test that moves its
 * `TestClock` by a month would run a month of polls, and a job would store our timers as its own sleeps.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Runner } from "../Runner.ts"

/** Lets an effect sleep by the cluster's clock. It still reads the time from the application's, as the log does. */
export const withRealSleeps = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R | Runner> =>
  Effect.flatMap(Runner, ({ cluster }) =>
    Clock.clockWith((own) => {
      const real = Context.get(cluster, Clock.Clock)
      if (own === real) return effect
      return Effect.provideService(effect, Clock.Clock, {
        currentTimeMillisUnsafe: () => own.currentTimeMillisUnsafe(),
        currentTimeMillis: own.currentTimeMillis,
        currentTimeNanosUnsafe: () => own.currentTimeNanosUnsafe(),
        currentTimeNanos: own.currentTimeNanos,
        monotonicTimeNanosUnsafe: () => own.monotonicTimeNanosUnsafe(),
        monotonicTimeNanos: own.monotonicTimeNanos,
        sleep: (duration) => real.sleep(duration)
      })
    })
  )

/** Waits a second by either clock. A test's clock may be on its way further, so let it get there first. */
export const awaitNextSecond: Effect.Effect<void, never, Runner> = Effect.flatMap(Runner, ({ cluster }) =>
  Clock.clockWith((own) => {
    const second = Effect.sleep("1 second")
    if (own === Context.get(cluster, Clock.Clock)) return second
    return Effect.raceFirst(withRealSleeps(second), Effect.andThen(second, withRealSleeps(Effect.sleep(20))))
  })
)
