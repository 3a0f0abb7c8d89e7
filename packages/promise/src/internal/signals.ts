/**
 * Abort signals end fan-outs and waits.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import { checkOptions, isObject, mustBe, wrong } from "./arguments.ts"
import { handled } from "./promises.ts"
import type { WaitOptions } from "./session/sessionTypes.ts"

export const checkSignal = (where: string, signal: unknown, option = "signal"): void => {
  if (signal !== undefined && !(isObject(signal) && typeof signal.addEventListener === "function")) {
    throw mustBe(where, option, "an AbortSignal", signal)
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
export const eitherOf = (one: AbortSignal, other: AbortSignal | undefined): AbortSignal =>
  other === undefined ? one : AbortSignal.any([one, other])

export const reasonOf = ({ reason }: AbortSignal): string =>
  typeof reason === "string" ? reason : reason instanceof Error ? reason.message : "the signal was aborted"

/**
 * Starts everything that was requested once the current synchronous code has ended, in the order of the requests. A loop over the outcomes
 * that begins right after `fanout()` was called therefore misses nothing.
 */
export const soon = (begin: () => void): void => {
  queueMicrotask(begin)
}

/** Waits for the effect. An abort ends only the wait. */
export const until = (where: string, options: WaitOptions, effect: () => Effect.Effect<void>): Promise<void> => {
  let waits: Effect.Effect<void>
  try {
    // A signal has no own keys that `checkOptions` could refuse.
    if (options instanceof AbortSignal) throw wrong(where, "pass the signal as an option: { signal }")
    checkOptions(where, options, ["signal"])
    checkSignal(where, options.signal)
    if (options.signal?.aborted === true) return handled(Promise.reject(options.signal.reason as Error))
    waits = effect()
  } catch (error) {
    return Promise.reject(error)
  }
  const { signal } = options
  return handled(
    new Promise((resolve, reject: (error: unknown) => void) => {
      let fiber: Fiber.Fiber<void> | undefined
      const forget =
        signal === undefined
          ? () => {}
          : onAbort(signal, () => {
              reject(signal.reason)
              fiber?.interruptUnsafe()
            })
      soon(() => {
        fiber = Effect.runFork(waits)
        fiber.addObserver((exit) => {
          forget()
          if (Exit.isSuccess(exit)) resolve()
          else reject(Cause.squash(exit.cause))
        })
        if (signal?.aborted === true) fiber.interruptUnsafe()
      })
    })
  )
}
