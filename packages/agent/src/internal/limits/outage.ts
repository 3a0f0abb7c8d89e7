/**
 * Repeats a statement for which nobody waits, until its log is back.
 */
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"

const firstPauseMillis = 1_000
const longestPauseMillis = 30_000

/** About a day. A log that was closed never comes back. */
const mostTries = 3_000

/** Unlike `Effect.sleep`, this lets the process exit. */
const sleepIdly = (millis: number): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const timer = Object(setTimeout(() => resume(Effect.void), millis)) as { readonly unref?: () => void }
    timer.unref?.()
  })

/** `error` is that of the last try. */
export const repeatAfterOutage = (
  statement: Effect.Effect<void, Log.LogError>,
  error: Log.LogError,
  tries = 0
): Effect.Effect<void, Log.LogError> => {
  const mayPass = error.reason._tag === "Unavailable" || error.reason._tag === "Full"
  if (!mayPass || tries === mostTries) return Effect.fail(error)
  const pause = sleepIdly(Math.min(firstPauseMillis * 2 ** tries, longestPauseMillis))
  return Effect.catch(Effect.andThen(pause, statement), (next) => repeatAfterOutage(statement, next, tries + 1))
}
