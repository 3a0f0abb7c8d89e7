/**
 * Wraps Effect's rate limiter. Only this file imports it, because Effect calls it unstable. We never reserve a token in advance, so an attempt
 * that stops waiting uses up none.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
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
