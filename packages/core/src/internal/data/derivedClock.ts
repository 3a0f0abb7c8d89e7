/** A **derived** clock shows the time of its base, and only sleeps in another way. */
import type { Clock } from "effect/Clock"

const baseKey = Symbol.for("@toolscope/core/BaseClock")

/** Use this for state that is kept for each clock, such as a rate limit, which all jobs must share. */
export const baseClockOf = (clock: Clock): Clock => (clock as { readonly [baseKey]?: Clock })[baseKey] ?? clock

export const deriveClock = (clock: Clock, sleep: Clock["sleep"]): Clock => ({
  // a `TestClock` has further members
  ...Object.fromEntries([...Object.entries(clock), [baseKey, baseClockOf(clock)]]),
  currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe(),
  currentTimeMillis: clock.currentTimeMillis,
  currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
  currentTimeNanos: clock.currentTimeNanos,
  monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe(),
  monotonicTimeNanos: clock.monotonicTimeNanos,
  sleep
})
