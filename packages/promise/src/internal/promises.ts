/**
 * Between promises and Effects.
 *
 * This package uses the core's public modules and its `internal/shared`, and brings its own Effect 4. Effect also
 * checks its JSON Schemas, so nobody needs a second validator.
 */
import * as Effect from "effect/Effect"

/**
 * Lets a caller ignore the promise: a rejection that nobody awaits does not end the program. Use it for rejections that report how
 * something went, never for mistakes in the program.
 */
export const allowUnawaited = <A>(promise: Promise<A>): Promise<A> => {
  promise.catch(() => {})
  return promise
}

/** A function that may return a promise, as an Effect. Nothing interrupts it, because nothing can interrupt a promise. */
export const callUninterruptibly = <A>(callback: () => A | PromiseLike<A>): Effect.Effect<A, unknown> =>
  Effect.uninterruptible(Effect.tryPromise({ try: async () => callback(), catch: (error) => error }))
