/**
 * Decides what a model reads of a call that has no result in the application's history. Pure.
 *
 * Such a call is *open*. In a memo, a call's `end` is its result, and `approval.messages` counts the user's messages
 * that had followed its approval.
 */
import type { Prompt } from "../../effectAi.ts"
import { countMessagesAfter, memoKeyOf, type HistoryCall } from "./history.ts"
import type { MergedMemos, StoppedCall } from "./memo.ts"
import { isKnownUnused } from "./openApprovals.ts"

export interface OpenCallFacts {
  readonly prompt: Prompt.Prompt
  /** What earlier stopped replies have recorded. Absent without `rememberStops`. */
  readonly memos: MergedMemos | undefined
  /** Returns `undefined` for a tool that this request does not offer. */
  readonly kindOf: (tool: string) => "read" | "write" | undefined
  /** Whether a client or the application gives the results of this tool. */
  readonly isAnsweredLater: (tool: string) => boolean
  /** Whether the loop still has the result of this approval, for a generation that is retried. */
  readonly hasResultOf: (approvalId: string, callId: string) => boolean
}

/**
 * - `ended`: a stopped reply has recorded the call's result.
 * - `refusedInStopped`, `notRunByStopped`: the call changed nothing in the stopped reply, but it was approved, so another
 *   reply may have run it.
 * - `pending`: a client or the application may still give the result.
 * - `unapproved`: an approval was requested, and the history has no decision.
 * - `read`, `notRun`: nothing has changed.
 * - `unknown`: the call may have happened.
 */
export type Verdict =
  /** `effect/ai` acts on the person's decision, and adds the result. */
  | { readonly _tag: "decided" }
  | { readonly _tag: "ended" | "refusedInStopped"; readonly end: NonNullable<StoppedCall["end"]> }
  | { readonly _tag: "pending" | "unapproved" | "read" | "notRun" | "notRunByStopped" | "unknown" }

const shouldActOnDecision = (
  { call, decision }: HistoryCall,
  stoppedCalls: ReadonlyArray<StoppedCall>,
  { hasResultOf, prompt, memos }: OpenCallFacts
): boolean => {
  if (decision === undefined) return false
  const { approvalId, approved } = decision.part
  if (memos === undefined || !approved) return true
  const hasModelAnswered = countMessagesAfter(prompt, decision.messageIndex, "assistant") > 0
  // An earlier reply may then have used the approval, unless the memos rule that out, or this loop has just used it.
  if (hasModelAnswered && !isKnownUnused(memos, approvalId)) return hasResultOf(approvalId, call.id)
  const userMessagesSinceApproval = countMessagesAfter(prompt, decision.messageIndex, "user")
  const stoppedAttempts = stoppedCalls.filter(({ approval }) => approval?.id === approvalId)
  // The user has written again since a reply with this approval was stopped.
  if (stoppedAttempts.some(({ approval }) => userMessagesSinceApproval > approval!.messages)) return false
  if (hasResultOf(approvalId, call.id)) return true
  const mayHaveUnrecordedStop = memos.mayBeIncomplete && userMessagesSinceApproval > 0
  return !mayHaveUnrecordedStop && !stoppedAttempts.some(({ end }) => end?.mayHaveChanged)
}

export const judgeOpenCall = (openCall: HistoryCall, facts: OpenCallFacts): Verdict => {
  const key = memoKeyOf(openCall)
  const stoppedCalls = facts.memos?.calls.filter((stoppedCall) => stoppedCall.key === key) ?? []
  if (shouldActOnDecision(openCall, stoppedCalls, facts)) return { _tag: "decided" }
  const ends = stoppedCalls.flatMap(({ end }) => end ?? [])
  const end = ends.findLast(({ mayHaveChanged }) => mayHaveChanged) ?? ends.at(-1)
  // any reply may have run an approved call, and a killed one leaves no memo
  const mayHaveRunElsewhere = stoppedCalls.some(({ approval }) => approval !== undefined)
  if (end !== undefined) {
    const wasRefused = end.isFailure && !end.mayHaveChanged
    return { _tag: wasRefused && mayHaveRunElsewhere ? "refusedInStopped" : "ended", end }
  }
  if (stoppedCalls.length === 0 && openCall.decision === undefined) {
    if (openCall.isAsked) return { _tag: "unapproved" }
    if (facts.isAnsweredLater(openCall.call.name)) return { _tag: "pending" }
  }
  if (facts.kindOf(openCall.call.name) === "read") return { _tag: "read" }
  const isKnownNotRun = stoppedCalls.length > 0 && facts.memos?.mayBeIncomplete === false
  if (!isKnownNotRun) return { _tag: "unknown" }
  return { _tag: mayHaveRunElsewhere ? "notRunByStopped" : "notRun" }
}
