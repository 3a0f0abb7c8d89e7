/** Recognises the child runs with which the finalizers of a handler release what it holds. */
import * as Exit from "effect/Exit"
import type { Fiber } from "effect/Fiber"
import { listExitsBeingFinalized } from "../../data/effectPrivate.ts"
import type { Caller } from "../state/liveRun.ts"

/** See `LiveRun.isCleanup`. Fails closed: after a stop, other uninterruptible code must start nothing. */
export const isCleanupRequest = (
  { live, callingAttempt: attempt }: Caller,
  fiber: Fiber<unknown, unknown>
): boolean => {
  if (attempt.acceptsNoChildRuns) return false
  const exits = listExitsBeingFinalized(fiber)
  const closesScopeOfAttempt = attempt.isPastHandler && fiber === attempt.fiber
  const isStopped = live.stopReasonFor(attempt) !== undefined
  return isStopped && !closesScopeOfAttempt ? exits.some(Exit.isFailure) : exits.length > 0
}
