/**
 * Several limits in front of one attempt, such as one per second and one per minute, or that of a sub-agent and the one
 * that it inherits.
 *
 * - **Counted once.** Equal limits with one key take one token.
 * - **No stale token.** An attempt that has waited for a limit longer than the window of an earlier one passes that
 *   one again. Otherwise all that have waited would reach the service at once. After that second pass, only shorter
 *   windows are checked, so that the wait ends.
 */
import type { CallError } from "@toolscope/core"
import type { Parking } from "@toolscope/core/internal/shared/limits"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { type Patience, token } from "./line.ts"
import { perStore } from "./own.ts"
import { counterOf, type Limit, store } from "./rateLimiter.ts"

interface Passed {
  readonly limit: Limit
  readonly patience: Patience
  readonly at: number
}

/** The limits that an attempt has passed, by counter. */
const passedBy = perStore((_attempt: object) => new Map<string, Passed>())

export const passLimit = Effect.fnUntraced(function* (
  limit: Limit,
  patience: Patience,
  parking: Parking,
  recheckBelow: number = Infinity
): Effect.fn.Return<void, CallError.NotReached> {
  const passed = passedBy(parking.attempt)
  const counter = counterOf(limit)
  const isCountedByAnother = (passed.get(counter)?.limit ?? limit) !== limit
  if (isCountedByAnother) return
  yield* token(yield* store, limit, patience, parking)
  const now = yield* Clock.currentTimeMillis
  passed.set(counter, { limit, patience, at: now })
  for (const earlier of passed.values()) {
    const window = Duration.toMillis(earlier.limit.window)
    if (window < recheckBelow && now - earlier.at >= window)
      yield* passLimit(earlier.limit, earlier.patience, parking, window)
  }
})
