/**
 * Lets the timeout of a handler outlast the suspension that a wait for a signal causes. Without this, each run of the
 * handler would begin the timeout anew, and nothing would wake the job for it.
 *
 * - **Stored only beside a wait.** A timeout is a plain sleep until its handler, or a call inside it, waits for a signal.
 *   The time that is left then becomes a stored sleep. So the logs of other handlers do not change.
 * - **Found by its number.** A handler that runs again continues the stored sleep, even if that wait is over by then.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Latch from "effect/Latch"
import { deriveClock } from "../../data/derivedClock.ts"
import type { SleepRole } from "../../engine/job/state/jobHost.ts"
import { type Caller, callerOf, type Engine, placeOfAttempt } from "../../engine/state/liveRun.ts"
import { pauseInHandler } from "../pause.ts"
import { findRole } from "../replay/replayClock.ts"

interface Timeouts {
  /** How many the handler has begun. */
  count: number
  openWaitCount: number
  /** Open while `openWaitCount` is positive. */
  readonly isWaiting: Latch.Latch
}

const timeoutsOf = memoize((_: Caller): Timeouts => ({ count: 0, openWaitCount: 0, isWaiting: Latch.makeUnsafe() }))

const countWaitAround = ({ live: { caller } }: Caller, change: number): void => {
  if (caller === undefined) return
  const timeouts = timeoutsOf(caller)
  timeouts.openWaitCount += change
  if (timeouts.openWaitCount > 0) timeouts.isWaiting.openUnsafe()
  else timeouts.isWaiting.closeUnsafe()
  countWaitAround(caller, change)
}

/** Stores the timeouts of all handlers around `step`, whose code is `wait`. */
export const withStoredTimeouts = <A>(step: Caller, wait: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.acquireUseRelease(
    Effect.sync(() => countWaitAround(step, 1)),
    () => wait,
    () => Effect.sync(() => countWaitAround(step, -1))
  )

const sleepAsTimeout = (caller: Caller, duration: Duration.Duration, role: SleepRole): Effect.Effect<void> => {
  const { engine } = caller.live
  const timeouts = timeoutsOf(caller)
  const place = `${placeOfAttempt(caller)}~timeout~pause${++timeouts.count}`
  const pauseFor = (millis: number) => Effect.asVoid(pauseInHandler(caller, { millis, place, role }))
  if (engine.job!.history.openingOf(place) !== undefined) return pauseFor(Duration.toMillis(duration))
  const endAge = engine.age() + Duration.toMillis(duration)
  const sleepUntilWait = Effect.raceFirst(
    Effect.as(engine.clock.sleep(duration), "elapsed"),
    Effect.as(timeouts.isWaiting.await, "waits")
  )
  return Effect.flatMap(sleepUntilWait, (end) =>
    end === "elapsed" ? Effect.void : pauseFor(Math.max(0, Math.ceil(endAge - engine.age())))
  )
}

/** The clock of a job's handlers. */
export const makeHandlerClock = (engine: Engine): Clock.Clock => {
  const sleep = (duration: Duration.Duration): Effect.Effect<void> =>
    Effect.withFiber((sleeper) => {
      const caller = callerOf(sleeper)
      if (caller?.live.engine !== engine || !Duration.isFinite(duration)) return engine.clock.sleep(duration)
      const role = findRole(sleeper)
      return role === "plain" ? engine.clock.sleep(duration) : sleepAsTimeout(caller, duration, role)
    })
  return deriveClock(engine.clock, sleep)
}
