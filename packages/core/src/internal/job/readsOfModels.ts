/**
 * In a `Program`, a short outage does not reach a model. If an agent looks goods up and gets one 429, its model would
 * guess, and the job would store that guess for good. So the read gets the same quick tries as one of the job's own code.
 *
 * After those, the model gets the failure, because it may know another way.
 */
import { judgeFailure } from "../data/clients/judgeFailure.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import type { Over } from "../run/event.ts"
import type { CallFacts } from "../run/facts.ts"
import { toolRoleOf } from "../tool/roles.ts"
import { isWanted, listPoliciesAbove } from "./heldRules.ts"
import type { JobRunner } from "./waitReasons.ts"

/** Under any other policy, such as `firstSuccess`, the plan says itself what follows a failure. */
const policiesWithoutFallback = ["all", "atomic", "settled"]

/** Whether a model waits for this very call, or for a composite tool around it. */
const isAwaitedByModel = (live: LiveRun, index: number): boolean => {
  const hasFallback = listPoliciesAbove(live, index).some((policy) => !policiesWithoutFallback.includes(policy))
  if (hasFallback || live.isCleanup) return false
  if (live.context.watch?.modelWatcher !== undefined) return true
  const { caller } = live
  if (caller?.callingAttempt.spec.contract.composite !== true) return false
  return isAwaitedByModel(caller.live, caller.callingAttempt.spec.index)
}

/** Returns the pause before the next try of a call that has just failed, or `undefined` if this file gives it none. */
export const findPauseOfModelsRead = (
  { quickPausesMillis }: JobRunner,
  live: LiveRun,
  call: CallFacts,
  { end, mayPass }: Over
): number | undefined => {
  const { contract, index, retry, tool } = call.spec
  const isRead = contract.effect === "none" && contract.composite !== true && toolRoleOf(tool) === undefined
  // a `retry` or an elapsed `timeout` says for how long the application wants to wait
  const hasOwnLimit = retry !== undefined || call.stop !== undefined
  if (!isRead || hasOwnLimit || mayPass !== "later" || !("error" in end)) return undefined
  if (call.effects.length > 0 || !isWanted(live, call) || !isAwaitedByModel(live, index)) return undefined
  const pauseMillis = quickPausesMillis[call.attempts - 1]
  const { retryAfterMillis } = judgeFailure(end.error)
  const asksForLongPause = retryAfterMillis > Math.max(...quickPausesMillis)
  return pauseMillis === undefined || asksForLongPause ? undefined : Math.max(pauseMillis, retryAfterMillis)
}
