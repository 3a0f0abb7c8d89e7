/**
 * Calls an undo or a probe that may return a promise, and gives it a signal.
 */
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import { isPromiseLike } from "effect/Predicate"

/**
 * Adds `signal` to the argument of an undo or a probe. It is not enumerable, so a callback that stores or compares the
 * whole object does not see it.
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

/**
 * Calls an undo or a probe, which in JavaScript may return a promise or a plain value instead of an Effect. The work of
 * a promise has already begun, so we wait for it.
 */
export const callAsEffect = <D extends object, A, E, R>(
  callback: (done: D) => Effect.Effect<A, E, R>,
  done: D
): Effect.Effect<A, unknown, R> => {
  const controller = new AbortController()
  const result = callback(withSignal(done, controller))
  const value: unknown = result
  if (Effect.isEffect(value)) return result
  return isPromiseLike(value) ? awaitUndoOrProbe(value as PromiseLike<A>, controller) : Effect.succeed(value as A)
}
