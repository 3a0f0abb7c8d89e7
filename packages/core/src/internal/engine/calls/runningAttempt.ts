/** Finds the attempt of a call that runs in this process. */
import type { Attempt } from "../state/attempt.ts"
import type { LiveRun } from "../state/liveRun.ts"

export const runningAttempt = (live: LiveRun, node: number): Attempt | undefined => {
  const attempt = live.attempts[node]
  return attempt?.isOver === false ? attempt : undefined
}
