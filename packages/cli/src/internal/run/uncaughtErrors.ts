/**
 * Catches errors that tools throw outside their calls, for example in a timer, so that we can still print the report.
 */
import { describe } from "../describe.ts"
import type { Output } from "../terminal/output.ts"
import { oneLine } from "../terminal/text.ts"

export interface Foreign {
  /** The first error that was thrown outside any call. */
  crash: string | undefined
  /** Called after that error. */
  onCrash: () => void
  readonly restore: () => void
}

export const watch = (output: Output): Foreign => {
  const onRejection = (reason: unknown) => {
    output.error(`toolscope: unhandled promise rejection: ${oneLine(describe(reason))}`)
  }
  const onException = (error: unknown) => {
    output.error(`toolscope: exception outside any call: ${oneLine(describe(error))}`)
    if (foreign.crash !== undefined) return
    foreign.crash = describe(error)
    foreign.onCrash()
  }
  process.on("unhandledRejection", onRejection)
  process.on("uncaughtException", onException)
  // keeps the process alive: a pending promise alone would not
  const alive = setInterval(() => {}, 2 ** 31 - 1)
  const foreign: Foreign = {
    crash: undefined,
    onCrash: () => {},
    restore: () => {
      clearInterval(alive)
      process.off("unhandledRejection", onRejection)
      process.off("uncaughtException", onException)
    }
  }
  return foreign
}
