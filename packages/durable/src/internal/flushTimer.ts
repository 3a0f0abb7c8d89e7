/** Flushes in the background, so that a crash does not lose a tick that nobody flushes. */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"

export interface FlushTimer {
  /** Does nothing while the timer runs. */
  readonly start: () => void
  readonly cancel: () => void
}

export const makeFlushTimer = (delayMillis: number, flush: Effect.Effect<void, unknown>): FlushTimer => {
  let sleeper: Fiber.Fiber<void> | undefined
  const flushNow = Effect.suspend(() => {
    sleeper = undefined
    return Effect.withTracerEnabled(flush, false)
  })
  return {
    // Ignore a failure here: the ticks keep waiting, and the next flush reports it.
    start: () => void (sleeper ??= Effect.runFork(Effect.ignoreCause(Effect.delay(flushNow, delayMillis)))),
    cancel: () => {
      sleeper?.interruptUnsafe()
      sleeper = undefined
    }
  }
}
