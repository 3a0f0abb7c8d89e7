/**
 * Abort signals end fan-outs and waits.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import { checkOptions, isObject, mustBe, usageError } from "./arguments.ts"
import { allowUnawaited } from "./promises.ts"
import type { WaitOptions } from "./session/sessionTypes.ts"

export const checkSignal = (apiName: string, signal: unknown, option = "signal"): void => {
  if (signal !== undefined && !(isObject(signal) && typeof signal.addEventListener === "function")) {
    throw mustBe(apiName, option, "an AbortSignal", signal)
  }
}

/** Calls the listener when the signal is aborted, or at once if it is already. Returns a function that removes the listener. */
export const onAbort = (signal: AbortSignal, listener: () => void): (() => void) => {
  if (signal.aborted) {
    listener()
    return () => {}
  }
  signal.addEventListener("abort", listener, { once: true })
  return () => {
    signal.removeEventListener("abort", listener)
  }
}

/** Aborted as soon as one of the two is. */
export const anySignalOf = (first: AbortSignal, second: AbortSignal | undefined): AbortSignal =>
  second === undefined ? first : AbortSignal.any([first, second])

export const abortMessageOf = ({ reason }: AbortSignal): string =>
  typeof reason === "string" ? reason : reason instanceof Error ? reason.message : "the signal was aborted"

/**
 * Runs `begin` once the current synchronous code has ended, in the order of the requests. A loop over the outcomes that
 * begins right after `fanout()` was called therefore misses nothing.
 */
export const startInMicrotask = (begin: () => void): void => {
  queueMicrotask(begin)
}

/** Waits for the effect. An abort ends only the wait. */
export const awaitWithSignal = (
  apiName: string,
  options: WaitOptions,
  makeWait: () => Effect.Effect<void>
): Promise<void> => {
  let waitEffect: Effect.Effect<void>
  try {
    // A signal has no own keys that `checkOptions` could refuse.
    if (options instanceof AbortSignal) throw usageError(apiName, "pass the signal as an option: { signal }")
    checkOptions(apiName, options, ["signal"])
    checkSignal(apiName, options.signal)
    if (options.signal?.aborted === true) return allowUnawaited(Promise.reject(options.signal.reason as Error))
    waitEffect = makeWait()
  } catch (error) {
    return Promise.reject(error)
  }
  const { signal } = options
  return allowUnawaited(
    new Promise((resolve, reject: (error: unknown) => void) => {
      let fiber: Fiber.Fiber<void> | undefined
      const removeListener =
        signal === undefined
          ? () => {}
          : onAbort(signal, () => {
              reject(signal.reason)
              fiber?.interruptUnsafe()
            })
      startInMicrotask(() => {
        fiber = Effect.runFork(waitEffect)
        fiber.addObserver((exit) => {
          removeListener()
          if (Exit.isSuccess(exit)) resolve()
          else reject(Cause.squash(exit.cause))
        })
        if (signal?.aborted === true) fiber.interruptUnsafe()
      })
    })
  )
}
