/** Retries a background write to the log with exponential backoff, until the log is available again. */
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"

const firstPauseMillis = 1_000
const longestPauseMillis = 30_000

/** These take about a day. There is a limit, because a log that was closed never comes back. */
const maxTries = 3_000

/** Unlike `Effect.sleep`, this lets the process exit. */
const sleepUnreferenced = (millis: number): Effect.Effect<void> =>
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
  const isTransient = error.reason._tag === "Unavailable" || error.reason._tag === "Full"
  if (!isTransient || tries === maxTries) return Effect.fail(error)
  const pause = sleepUnreferenced(Math.min(firstPauseMillis * 2 ** tries, longestPauseMillis))
  return Effect.catch(Effect.andThen(pause, statement), (nextError) =>
    repeatAfterOutage(statement, nextError, tries + 1)
  )
}
