/**
 * Lets the refused calls of a burst take turns. A thousand jobs call a service that takes twenty requests at once, and
 * answers 429 to the others. If each tried again by its own back-off, most would fail again and be suspended, and a
 * suspension with its wake-up costs ten times as much as a try.
 *
 * So the refused calls of one tool form a line in this process, and each success of that tool lets the next one try.
 *
 * - **A line only delays.** No call tries before its own pause has ended.
 * - **Only while the service works.** Without a recent success, or after half a minute, a call follows its own back-off.
 * - **The first in line never waits**, so a single refused call behaves as if there were no line.
 */
import { memoize } from "effect/Function"
import type { Log } from "../../Log.ts"

const successCountsForMillis = 2_000
const checkEveryMillis = 1_000

/** A job that waits here holds its memory and its place on the runner. */
export const maxMillisInLine = 30_000

export interface RefusedCall {
  /** When its own pause ends, and when it leaves the line at the latest. */
  readonly dueAt: number
  readonly leavesLineAt: number
  /** False once its job has ended or no longer needs it. */
  readonly isWaiting: () => boolean
  readonly now: () => number
  /** Starts a timer of its job. */
  readonly runAfter: (millis: number, task: () => void) => void
  readonly tryAgain: () => void
}

interface Line {
  /** The oldest first. */
  readonly calls: Set<RefusedCall>
  lastSuccessAt: number
}

const linesOf = memoize((_: Log) => new Map<string, Line>())

/** Drops the calls that it passes and that no longer wait. */
const findFirst = ({ calls }: Line, isReady: (call: RefusedCall) => boolean): RefusedCall | undefined => {
  for (const call of calls) {
    if (!call.isWaiting()) calls.delete(call)
    else if (isReady(call)) return call
  }
  return undefined
}

/** Calls `tryAgain` once, when it is the turn of this call. */
export const joinRetryLine = (log: Log, tool: string, call: RefusedCall): void => {
  const lines = linesOf(log)
  const line = lines.get(tool) ?? { calls: new Set(), lastSuccessAt: -Infinity }
  lines.set(tool, line)
  line.calls.add(call)
  const check = (): void => {
    // a success has called it already
    if (!line.calls.has(call)) return
    const now = call.now()
    const isServiceWorking = now - line.lastSuccessAt < successCountsForMillis
    const isBehindOthers = findFirst(line, () => true) !== call
    if (isServiceWorking && isBehindOthers && now < call.leavesLineAt) return call.runAfter(checkEveryMillis, check)
    line.calls.delete(call)
    call.tryAgain()
  }
  call.runAfter(call.dueAt - call.now(), check)
}

/** Call this when an attempt of a job has succeeded. */
export const callNextInRetryLine = (log: Log, tool: string, now: () => number): void => {
  const line = linesOf(log).get(tool)
  if (line === undefined) return
  line.lastSuccessAt = now()
  const next = findFirst(line, ({ dueAt }) => dueAt <= line.lastSuccessAt)
  if (next === undefined) return
  line.calls.delete(next)
  next.runAfter(0, next.tryAgain)
}
