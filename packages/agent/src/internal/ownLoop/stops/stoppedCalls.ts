/**
 * Describes the calls of one generation for a memo. Pure.
 */
import * as Formatter from "effect/Formatter"
import type { Prompt } from "../../effectAi.ts"
import { short } from "../../turn/short.ts"
import type { Noted } from "../readCalls.ts"
import type { EndedWrite } from "../turnResults.ts"
import { countAfter, isOpen, keyOf, listCalls } from "./history.ts"
import type { StoppedCall } from "./memo.ts"

export interface MadeCall {
  readonly call: Noted
  /** An approved call is in the prompt already. */
  readonly isApproved: boolean
  readonly end: EndedWrite | undefined
}

/** The `modelOutput` of a handler may hide fields of its value. */
const describeEnd = ({ call, mayHaveChanged, part }: EndedWrite): NonNullable<StoppedCall["end"]> => {
  const shown = part.modelOutput?.map((one) => (one.type === "text" ? one.text : "[a file]")).join("\n")
  return {
    params: short(Formatter.formatJson(call.params ?? {})),
    result: short(Formatter.formatJson(shown ?? part.encodedResult ?? null)),
    isFailure: part.isFailure,
    mayHaveChanged
  }
}

export const describeCalls = (
  prompt: Prompt.Prompt,
  made: ReadonlyArray<MadeCall>,
  time: number
): ReadonlyArray<StoppedCall> => {
  if (made.length === 0) return []
  const latest = new Map(listCalls(prompt).map((one) => [one.call.id, one]))
  const at = prompt.content.findLastIndex(({ role }) => role === "user")
  return made.map(({ call, end, isApproved }) => {
    const { decision, reuses = -1 } = latest.get(call.id) ?? {}
    const about = { name: call.name, time, at, ...(end && { end: describeEnd(end) }) }
    if (!isApproved || decision === undefined) return { key: keyOf({ call, reuses: reuses + 1 }), ...about }
    const approval = { id: decision.part.approvalId, messages: countAfter(prompt, decision.at, "user") }
    return { key: keyOf({ call, reuses }), ...about, approval }
  })
}

/** The approved calls that a blind stop may have cut off: a message of the user follows them, and no answer. */
export const describeOvertaken = (prompt: Prompt.Prompt, time: number): ReadonlyArray<StoppedCall> =>
  listCalls(prompt)
    .filter(isOpen)
    .flatMap((one) => {
      if (one.decision?.part.approved !== true) return []
      const { at, part } = one.decision
      const isOvertaken = countAfter(prompt, at, "user") > 0 && countAfter(prompt, at, "assistant") === 0
      const approval = { id: part.approvalId, messages: 0 }
      return isOvertaken ? { key: keyOf(one), name: one.call.name, time, at, approval } : []
    })
