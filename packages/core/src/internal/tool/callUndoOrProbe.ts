/**
 * Calls an undo or a probe that may return a promise, and gives it a signal.
 */
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"

/**
 * Adds `signal` to the argument of an undo or a probe. It is not enumerable, so a callback that stores or compares the
 * whole object sees the same fields as in release 0.11.
 */
export const withSignal = <D extends object>(done: D, controller: AbortController): D =>
  Object.defineProperty(done, "signal", { get: () => controller.signal, configurable: true })

/** An interruption cannot stop the promise. So it aborts the signal, and then waits for the promise to settle. */
export const awaitUndoOrProbe = <A>(
  result: A | PromiseLike<A>,
  controller: AbortController
): Effect.Effect<A, unknown> => {
  const promise = Promise.resolve(result)
  // also prevents an unhandled rejection if the fiber ends before it runs this Effect
  const settled = promise.catch(() => {})
  const abortAndWait = Effect.promise(() => (controller.abort(), settled))
  return Effect.onInterrupt(Effect.tryPromise({ try: () => promise, catch: identity }), () => abortAndWait)
}

/** Fails with whatever the callback throws. Once the callback has started, every interruption waits for it. */
export const callUndoOrProbe = <D extends object, A>(
  callback: (done: D) => A | PromiseLike<A>,
  done: D
): Effect.Effect<A, unknown> =>
  Effect.callback((resume) => {
    const controller = new AbortController()
    const call = async (): Promise<A> => callback(withSignal(done, controller))
    const settled = call().then(
      (value) => resume(Effect.succeed(value)),
      (error: unknown) => resume(Effect.fail(error))
    )
    return Effect.promise(() => (controller.abort(), settled))
  })
