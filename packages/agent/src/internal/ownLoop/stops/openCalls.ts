/**
 * Decides what a model reads of a call that has no result in the application's history. Pure.
 */
import type { Prompt } from "../../effectAi.ts"
import { countAfter, keyOf, type Listed } from "./history.ts"
import type { Recalled, StoppedCall } from "./memo.ts"

export interface Facts {
  readonly prompt: Prompt.Prompt
  /** Absent without `rememberStops`. */
  readonly recalled: Recalled | undefined
  /** Returns `undefined` for a tool that this request does not offer. */
  readonly kindOf: (tool: string) => "read" | "write" | undefined
  /** Whether a client or the application gives the results of this tool. */
  readonly isAnsweredLater: (tool: string) => boolean
  /** Whether the loop still has the result of this approval, for a generation that is retried. */
  readonly hasResultOf: (approvalId: string, callId: string) => boolean
}

export type Verdict =
  /** `effect/ai` acts on the person's decision, and adds the result. */
  | { readonly _tag: "decided" }
  | { readonly _tag: "ended" | "refusedInStopped"; readonly end: NonNullable<StoppedCall["end"]> }
  | { readonly _tag: "pending" | "unapproved" | "read" | "notRun" | "notRunByStopped" | "unknown" }

const isStillDue = (
  { call, decision }: Listed,
  stopped: ReadonlyArray<StoppedCall>,
  { hasResultOf, prompt, recalled }: Facts
): boolean => {
  if (decision === undefined) return false
  const { approvalId, approved } = decision.part
  if (recalled === undefined || !approved) return true
  // this rule outlives the memo
  if (countAfter(prompt, decision.at, "assistant") > 0) return false
  const messages = countAfter(prompt, decision.at, "user")
  const tries = stopped.filter(({ approval }) => approval?.id === approvalId)
  if (tries.some(({ approval }) => messages > approval!.messages)) return false
  if (hasResultOf(approvalId, call.id)) return true
  const mayBeOvertaken = recalled.hasGap && messages > 0
  return !mayBeOvertaken && !tries.some(({ end }) => end?.mayHaveChanged)
}

export const judgeOpenCall = (open: Listed, facts: Facts): Verdict => {
  const key = keyOf(open)
  const stopped = facts.recalled?.calls.filter((one) => one.key === key) ?? []
  if (isStillDue(open, stopped, facts)) return { _tag: "decided" }
  const ends = stopped.flatMap(({ end }) => end ?? [])
  const end = ends.findLast(({ mayHaveChanged }) => mayHaveChanged) ?? ends.at(-1)
  // any reply may have run an approved call, and a killed one leaves no memo
  const mayHaveRunElsewhere = stopped.some(({ approval }) => approval !== undefined)
  if (end !== undefined) {
    const wasRefused = end.isFailure && !end.mayHaveChanged
    return { _tag: wasRefused && mayHaveRunElsewhere ? "refusedInStopped" : "ended", end }
  }
  if (stopped.length === 0 && open.decision === undefined) {
    if (open.isAsked) return { _tag: "unapproved" }
    if (facts.isAnsweredLater(open.call.name)) return { _tag: "pending" }
  }
  if (facts.kindOf(open.call.name) === "read") return { _tag: "read" }
  const isKnown = stopped.length > 0 && facts.recalled?.hasGap === false
  if (!isKnown) return { _tag: "unknown" }
  return { _tag: mayHaveRunElsewhere ? "notRunByStopped" : "notRun" }
}
