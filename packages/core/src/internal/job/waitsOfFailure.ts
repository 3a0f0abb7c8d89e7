/**
 * Decides whether a `Program` waits after a failed attempt, and what it tells an operator about that **wait**.
 *
 * Say a payment fails in an outage. The wait then says one of three things, which `CallWaits` words:
 *
 * - `ofRefusal`: nothing is in doubt, as after a refusal or a failed read, so the call only needs another try.
 * - `ofLostAnswer`: the write may have happened. A probe, a repetition with its key, or a person must settle that.
 * - `ofMissingResult`: a probe has found the write, but the code needs its result.
 *
 * Each function returns `undefined` if the job should not wait, so that the failure reaches its code.
 */
import * as Contract from "../../Contract.ts"
import { isPlainRefusal } from "../data/clients/evidence.ts"
import { judgeFailure } from "../data/clients/judgeFailure.ts"
import { idempotencyKeyOf } from "../plan/node.ts"
import { isOnce } from "../tool/once.ts"
import {
  describeError,
  hasOwnRemedy,
  hasRepeatedKey,
  isRefusedAccount,
  isSettledByUndo,
  timeoutText
} from "./heldRules.ts"
import type { Hold } from "./holds.ts"
import type { CallWaits } from "./inbox/callWaits.ts"
import { errorOf, type FailedAttempt, isInDoubt, mayRepeat } from "./failedAttempt.ts"

/** Why a call is held, and what to store before its next try. */
type WaitsOfCall = Pick<Hold, "beforeNextTry" | "waits">

export const findWaitsOfFailure = (callWaits: CallWaits, failed: FailedAttempt): WaitsOfCall | undefined => {
  const { contract } = failed.attempt.call.spec
  if (contract.effect === "none") return waitForRead(callWaits, failed)
  return Contract.actsAtStart(contract) ? waitForRequest(callWaits, failed) : waitForCommit(callWaits, failed)
}

/** The wait of a call that changes nothing, if it has one: a read, a request to a model, or a `Session.step`. */
const waitForRead = (
  callWaits: CallWaits,
  { attempt: { call }, end, isUnexplained, live }: FailedAttempt
): WaitsOfCall | undefined => {
  // `mayPass` says when the error may go away: by itself, or once a person has mended its cause
  const isOutage = end.mayPass === "later"
  // a model has refused its key, or the account is empty
  const needsPerson = end.mayPass === "onceMended" && isRefusedAccount(errorOf(end))
  // if the code has given the call a `retry` or another model, that is its remedy, and the job does not wait
  if (hasOwnRemedy(call) || !(isOutage || needsPerson || isUnexplained)) return undefined
  const why = call.stop === undefined ? describeError(errorOf(end)) : timeoutText
  return { waits: [{ ...callWaits.ofRefusal(live, call, why), needsPerson, onlyReads: true }] }
}

/**
 * The wait of a tool without `Commit`, if it has one. Its whole attempt counts as one write, which has the number 0.
 */
const waitForRequest = (callWaits: CallWaits, failed: FailedAttempt): WaitsOfCall | undefined => {
  const { attempt, end, live } = failed
  const { call } = attempt
  const { contract, index, tool } = call.spec
  const why = describeOutageOfAttempt(failed)
  if (why === undefined) return undefined
  const isFoundByProbe = end.probed === "yes"
  // `acted` is also "no" after a probe has found nothing, but that request was sent, and may still arrive
  const wasNeverSent = end.acted === "no" && end.probed === undefined
  const isRefused = end.fates?.[0] === "refused" || wasNeverSent
  if (isRefused && !isFoundByProbe && !call.history.ownEffects.some(isInDoubt)) {
    // the next try then knows that it has nothing to probe
    live.recordNote({ type: "notBegun", node: index })
    return { waits: [callWaits.ofRefusal(live, call, why)] }
  }
  // the write may have happened: if only an undo can settle that, the call fails, and its atomic scope undoes it
  if (isSettledByUndo(live, call)) return undefined
  const write = { live, call, key: idempotencyKeyOf(live.run.opening, call.spec, 0) }
  if (isFoundByProbe && !mayRepeat(contract)) return { waits: [callWaits.ofMissingResult(write, tool.success)] }
  const whyInDoubt = withAdviceOnRefusal(why, contract, errorOf(end))
  return { waits: [callWaits.ofLostAnswer(write, tool.success, whyInDoubt, end)] }
}

/**
 * The wait of a tool that marks its writes with `Commit`, if it has one. Only its last commit can be sent again.
 * The effect of a commit has two numbers: `ordinal` counts the commits of its attempt, and `order` is its id in the job.
 */
const waitForCommit = (callWaits: CallWaits, failed: FailedAttempt): WaitsOfCall | undefined => {
  const { attempt, childRuns, end, live } = failed
  const { call } = attempt
  const { contract, index: node } = call.spec
  const { commitCount = 0, lastSuccessSchema: success, undoneFor: keyOfUnrepeatableCommit } = attempt.gate ?? {}
  // a replay has met a commit in doubt that it must not repeat, so the whole call is undone
  if (keyOfUnrepeatableCommit !== undefined) return undefined
  const effect = call.ownEffect(commitCount - 1)
  const failure = effect && call.history.commitFailures.get(effect.order)
  // a probe has found the commit, but not the value that the handler needs from it
  const lacksValue = effect?.state === "committed" && effect.isProbed === true && !effect.hasValue
  if (lacksValue && failure === undefined)
    return { waits: [callWaits.ofMissingResult({ live, call, key: effect.key }, success)] }
  const why = failure === undefined ? describeOutageOfAttempt(failed) : describeOutage(failure.error, failed)
  if (why === undefined) return undefined
  // between its commits, a handler only prepares, so it runs again if none of them has failed
  if (effect === undefined || (failure === undefined && effect.state !== "running")) {
    const { commitFailures, ownEffects } = call.history
    const hasUnsettledCommit = ownEffects.some(({ state }) => state === "running") || commitFailures.size > 0
    return hasUnsettledCommit ? undefined : { waits: [callWaits.ofRefusal(live, call, why)] }
  }
  // the handler has begun a child run after its failed commit, and another try would only replay that reaction
  const hasReactedToCommit = childRuns.some(({ commitsBefore }) => commitsBefore === commitCount)
  if (hasReactedToCommit) return undefined

  // the last commit has failed, or was cut off: find out what is known of it
  const isRefused =
    effect.state === "absent" || (effect.state === "unknown" && end.fates?.[effect.ordinal] === "refused")
  const write = { live, call, key: effect.key }
  const state = effect.state === "committed" ? "committed" : isRefused ? "absent" : "unknown"
  if (state === "unknown" && isSettledByUndo(live, call)) return undefined
  const wait =
    state === "unknown"
      ? callWaits.ofLostAnswer(write, success, withAdviceOnRefusal(why, contract, failure?.error), end)
      : callWaits.ofRefusal(live, call, why)
  // the next try would get the stored failure of the commit again, so store a note with `isHeld`, which erases that
  // failure and leaves only the state
  const setFailureAside = () => {
    const probed = lacksValue ? ({ probed: "yes" } as const) : {}
    const commit = { type: "effect", node, attempt: attempt.number, order: effect.order } as const
    live.recordNote({ ...commit, state, ...probed, isHeld: true })
  }
  return { waits: [wait], beforeNextTry: failure && setFailureAside }
}

/** Describes the failure of a write for an operator, if it may be temporary. Returns `undefined` for any other. */
const describeOutage = (error: unknown, { attempt, isUnexplained, live }: FailedAttempt): string | undefined => {
  // after a repeated idempotency key, a 409 only says that the service still works on the first request
  const { outlook } = judgeFailure(error, { repeatsKey: hasRepeatedKey(live, attempt.call) })
  return isUnexplained || outlook === "outage" ? describeError(error) : undefined
}

/** The same for a whole attempt. A call that the plan still wants can only have been stopped by its timeout. */
const describeOutageOfAttempt = (failed: FailedAttempt): string | undefined =>
  failed.attempt.call.stop !== undefined ? timeoutText : describeOutage(errorOf(failed.end), failed)

/**
 * Under `Contract.once`, even a status such as 429 leaves a write in doubt, because the handler may have sent an
 * earlier request. Adds to `why` how the contract can say otherwise.
 */
const withAdviceOnRefusal = (why: string, contract: Contract.Contract, error: unknown): string =>
  isOnce(contract) && (contract as Contract.Acting).isAnswer === undefined && isPlainRefusal(judgeFailure(error).cause)
    ? `${why}. If such an answer proves that nothing has happened, give its contract isAnswer: Contract.isPlainRefusal`
    : why
