/**
 * Handles signals: a closed terminal, Ctrl-C, Ctrl-\ and `kill`. The first one stops the calls, the second one ends the
 * process at once.
 *
 * By default, Node would end the process at the first signal, and some MCP servers that we started would keep running.
 */
import { exitCodes, type Signal, signals } from "../exitCodes.ts"

const names = Object.keys(signals) as ReadonlyArray<Signal>

/** One Ctrl-C may arrive twice within this time: from the terminal, and from a launcher such as `npx` that forwards it. */
const echoMillis = 200

export interface Signals {
  /** The first signal that arrived. */
  readonly first: () => Signal | undefined
  readonly restore: () => void
}

/** The second signal calls `leaving`, which must not wait. */
export const listen = (onFirst: (signal: Signal) => void, leaving: (first: Signal) => void): Signals => {
  let first: Signal | undefined
  let firstAt = 0
  const on = (signal: Signal) => {
    if (signal === first && performance.now() - firstAt < echoMillis) return
    if (first !== undefined) {
      // a third signal ends the process even if `leaving` blocks on a slow reader of our output
      restore()
      try {
        leaving(first)
      } finally {
        process.exit(exitCodes[first])
      }
    }
    first = signal
    onFirst(signal)
    firstAt = performance.now()
  }
  const restore = () => {
    for (const name of names) process.off(name, on)
  }
  for (const name of names) process.on(name, on)
  return { first: () => first, restore }
}
