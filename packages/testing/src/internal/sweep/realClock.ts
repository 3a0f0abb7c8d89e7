/**
 * The sweep's own use of real time, which must continue while a test fakes the timers.
 */
import { AsyncLocalStorage } from "node:async_hooks"

const setTimeoutAtImport = setTimeout
const setImmediateAtImport = setImmediate

/** Keeps our timers out of the asynchronous context of a run, whose timers a sweep may watch. */
const outsideRuns = AsyncLocalStorage.snapshot()

/** The total length of the pauses during which a faked `performance.now()` stood still. */
let uncountedMillis = 0

export const realNow = (): number => performance.now() + uncountedMillis

export const onNextImmediate = (callback: () => void): void => void setImmediateAtImport(callback)

export const nextImmediate = (): Promise<void> => new Promise(onNextImmediate)

/** Either the current `setTimeout` or that of the import may be the fake, so the first to fire counts. */
export const realPause = (millis: number): Promise<void> =>
  new Promise((resume) =>
    outsideRuns(() => {
      const began = realNow()
      const end = (): void => {
        if (realNow() === began) uncountedMillis += millis
        resume()
      }
      const clear = clearTimeout
      const timer = setTimeout(end, millis)
      if (setTimeout === setTimeoutAtImport) return
      setTimeoutAtImport(() => {
        clear(timer)
        end()
      }, millis)
    })
  )
