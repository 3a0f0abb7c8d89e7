/**
 * Lets a run wait while another process runs the same job and writes. A takeover would cut that write off, and might
 * send it again while the first request is still on its way.
 *
 * - **Wait before the takeover.** The first process then ends its job undisturbed, and this run replays the result.
 * - **Look again after it.** The other process may have begun a write in between. It can no longer store the answer, but
 *   this run must not probe or repeat a write that is still in flight.
 * - **A job that has only read is taken over**, and so is one that has been idle for some seconds.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { storeOf } from "../log/store.ts"
import { findWatchedTick } from "../log/duplicates/writeIndex.ts"
import type { LogSnapshot } from "./replay/bookmarks.ts"

const pollMillis = { first: 25, max: 500 }

/** The other process does not follow the application's clock, and the clock of a job around this one would store the sleep. */
const sleepInRealTime = (millis: number): Effect.Effect<void> =>
  Effect.provideService(Effect.sleep(millis), Clock.Clock, Clock.Clock.defaultValue())

/** Returns whether it had to wait. */
const waitWhile = (isBusy: Effect.Effect<boolean, LogError>, millis: number): Effect.Effect<boolean, LogError> =>
  Effect.flatMap(isBusy, (mustWait) => {
    if (!mustWait) return Effect.succeed(false)
    const askAgain = waitWhile(isBusy, Math.min(2 * millis, pollMillis.max))
    return Effect.as(Effect.andThen(sleepInRealTime(millis), askAgain), true)
  })

const hasNoWriter = Effect.succeed(false)

export const hasOtherWriter = (log: Log, id: string): Effect.Effect<boolean, LogError> =>
  storeOf(log).writes?.life?.hasOtherWriter(id, "orBetweenWrites") ?? hasNoWriter

/** See "Wait before the takeover". `recentSnapshot` was read just now. Returns it, unless a wait has outdated it. */
export const awaitOtherWriter = (
  log: Log,
  id: string,
  recentSnapshot: LogSnapshot | undefined
): Effect.Effect<LogSnapshot | undefined, LogError> => {
  const isKnownIdle = recentSnapshot !== undefined && findWatchedTick(recentSnapshot.ticks) === undefined
  if (isKnownIdle) return Effect.succeed(recentSnapshot)
  return Effect.map(waitWhile(hasOtherWriter(log, id), pollMillis.first), (hasWaited) =>
    hasWaited ? undefined : recentSnapshot
  )
}

/** See "Look again after it". */
export const awaitWriteOfReplacedOwner = (
  log: Log,
  id: string,
  { ticks }: LogSnapshot
): Effect.Effect<unknown, LogError> => {
  const life = storeOf(log).writes?.life
  if (life === undefined || findWatchedTick(ticks) === undefined) return Effect.void
  return waitWhile(life.hasOtherWriter(id, "inFlight"), pollMillis.first)
}
