/**
 * Wraps Effect's rate limiter. Only this file imports it, because Effect calls it unstable. We never reserve a token in advance, so an attempt
 * that stops waiting uses up none.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as RateLimiter from "effect/persistence/RateLimiter"
import { perStore, storeOr } from "./own.ts"

export interface Limit {
  readonly key: string
  readonly limit: number
  readonly window: Duration.Duration
  readonly algorithm: "fixed-window" | "token-bucket"
}

/** `exceeded`: the next token is due in `millis`. `broken`: the store failed. */
export type Answer =
  | { readonly _tag: "taken" }
  | { readonly _tag: "exceeded"; readonly millis: number }
  | { readonly _tag: "broken"; readonly detail: string }

const taken: Answer = { _tag: "taken" }

export const store = storeOr(RateLimiter.RateLimiterStore, RateLimiter.layerStoreMemory)

export type Store = Effect.Success<typeof store>

const limiterOf = perStore((store: Store) =>
  Effect.runSync(Effect.provideService(RateLimiter.make, RateLimiter.RateLimiterStore, store))
)

/** Names the counter of a limit. Limits that share a key must not share a counter unless they are equal. */
export const counterOf = ({ algorithm, key, limit, window }: Limit): string =>
  `${key}:${algorithm}:${limit}:${Duration.toMillis(window)}`

/** Takes a token if one is available. */
export const take = (store: Store, limit: Limit): Effect.Effect<Answer> =>
  limiterOf(store)
    .consume({ ...limit, key: counterOf(limit), onExceeded: "fail" })
    .pipe(
      Effect.match({
        onSuccess: () => taken,
        onFailure: ({ reason }): Answer =>
          reason._tag === "RateLimitExceeded"
            ? // a timer that is a fraction early would ask in vain
              { _tag: "exceeded", millis: Math.max(1, Math.ceil(Duration.toMillis(reason.retryAfter))) }
            : { _tag: "broken", detail: reason.message }
      })
    )

/** The store that the application has provided, which other processes may share. */
export const sharedStore: Effect.Effect<Store | undefined> = Effect.map(
  Effect.serviceOption(RateLimiter.RateLimiterStore),
  Option.getOrUndefined
)

/** A pause is a window with room for one token, which the process that opens it takes. */
const askWindow = (store: Store, key: string, tokens: number, millis: number) =>
  store.fixedWindow({ key, tokens, limit: 1, refillRate: Duration.millis(millis) })

/**
 * Returns the milliseconds that are left of a pause. Two tokens never fit, so this changes nothing. A store of the application may
 * still open a window for them, which is no pause: it has no other token, or lasts only a millisecond.
 */
export const readPause = (store: Store, key: string): Effect.Effect<number, RateLimiter.RateLimiterError> =>
  Effect.map(askWindow(store, key, 2, 1), ([count, left]) => (count > 2 && left > 1 ? left : 0))

/** `Retry-After` counts whole seconds. */
const leastExtensionMillis = 1_000

export const storePause = Effect.fnUntraced(function* (
  store: Store,
  key: string,
  millis: number
): Effect.fn.Return<void, RateLimiter.RateLimiterError> {
  const [, left] = yield* askWindow(store, key, 1, millis)
  if (millis - left < leastExtensionMillis) return
  // extensions add up, so only the first of a burst of refusals makes one
  const [count] = yield* askWindow(store, `${key}:extended`, 1, leastExtensionMillis)
  if (count === 1)
    yield* store.fixedWindow({ key, tokens: 1, limit: undefined, refillRate: Duration.millis(millis - left) })
})
