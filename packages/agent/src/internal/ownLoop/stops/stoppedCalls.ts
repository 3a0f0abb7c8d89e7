/**
 * Describes the calls of one generation for a memo. Pure.
 *
 * The stored field `at` is the index of a message in the prompt, and `approval.messages` counts the user's messages
 * since the approval.
 */
import * as Formatter from "effect/Formatter"
import type { Prompt } from "../../effectAi.ts"
import { truncateQuote } from "../../turn/truncateQuote.ts"
import type { CollectedCall } from "../decodeTurn.ts"
import type { EndedWrite } from "../turnResults.ts"
import { countMessagesAfter, lacksResult, memoKeyOf, listHistoryCalls } from "./history.ts"
import type { MergedMemos, StoppedCall } from "./memo.ts"
import { isKnownUnused } from "./openApprovals.ts"

export interface MadeCall {
  readonly call: CollectedCall
  /** An approved call is in the prompt already. */
  readonly isApproved: boolean
  readonly end: EndedWrite | undefined
}

/** The `modelOutput` of a handler may hide fields of its value. */
const describeEnd = ({ call, mayHaveChanged, part }: EndedWrite): NonNullable<StoppedCall["end"]> => {
  const modelText = part.modelOutput?.map((item) => (item.type === "text" ? item.text : "[a file]")).join("\n")
  return {
    params: truncateQuote(Formatter.formatJson(call.params ?? {})),
    result: truncateQuote(Formatter.formatJson(modelText ?? part.encodedResult ?? null)),
    isFailure: part.isFailure,
    mayHaveChanged
  }
}

export const describeCalls = (
  prompt: Prompt.Prompt,
  madeCalls: ReadonlyArray<MadeCall>,
  time: number
): ReadonlyArray<StoppedCall> => {
  if (madeCalls.length === 0) return []
  const latestCallById = new Map(listHistoryCalls(prompt).map((historyCall) => [historyCall.call.id, historyCall]))
  const lastUserMessageIndex = prompt.content.findLastIndex(({ role }) => role === "user")
  return madeCalls.map(({ call, end, isApproved }) => {
    // A call of this response is not in the prompt yet, so it reuses its id once more than the latest call with that id.
    // The default -1 makes that count 0 for a new id.
    const { decision, idReuseCount = -1 } = latestCallById.get(call.id) ?? {}
    const commonFields = { name: call.name, time, at: lastUserMessageIndex, ...(end && { end: describeEnd(end) }) }
    if (!isApproved || decision === undefined)
      return { key: memoKeyOf({ call, idReuseCount: idReuseCount + 1 }), ...commonFields }
    const approval = {
      id: decision.part.approvalId,
      messages: countMessagesAfter(prompt, decision.messageIndex, "user")
    }
    return { key: memoKeyOf({ call, idReuseCount }), ...commonFields, approval }
  })
}

/**
 * The approved calls that a blind stop (one before we saw the history) may have cut off: a message of the user follows
 * their approval, and no earlier reply may have used it.
 */
export const describeInterruptedApprovals = (
  prompt: Prompt.Prompt,
  memos: MergedMemos,
  time: number
): ReadonlyArray<StoppedCall> =>
  listHistoryCalls(prompt)
    .filter(lacksResult)
    .flatMap((historyCall) => {
      if (historyCall.decision?.part.approved !== true) return []
      const { messageIndex, part } = historyCall.decision
      const mayBeInterrupted =
        countMessagesAfter(prompt, messageIndex, "user") > 0 &&
        (countMessagesAfter(prompt, messageIndex, "assistant") === 0 || isKnownUnused(memos, part.approvalId))
      const approval = { id: part.approvalId, messages: 0 }
      return mayBeInterrupted
        ? { key: memoKeyOf(historyCall), name: historyCall.call.name, time, at: messageIndex, approval }
        : []
    })
