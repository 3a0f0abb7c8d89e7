/**
 * Reads the calls of an application's history, each with its approval and its result. Pure.
 */
import { withSortedKeys, sha256 } from "@toolscope/core/internal/shared/data"
import * as Formatter from "effect/Formatter"
import type { Prompt } from "../../effectAi.ts"
import type { CollectedCall } from "../decodeTurn.ts"

/** A part, and the index of its message. */
interface LocatedPart<Part> {
  readonly part: Part
  readonly messageIndex: number
}

export interface HistoryCall {
  readonly call: Omit<CollectedCall, "options">
  readonly messageIndex: number
  /** Some providers number their calls anew in each response. This counts the earlier messages that use its id. */
  readonly idReuseCount: number
  /** Whether the history has an approval request for this call. */
  isAsked?: true
  decision?: LocatedPart<Prompt.ToolApprovalResponsePart>
  result?: LocatedPart<Prompt.ToolResultPart>
}

/**
 * Identifies a call across requests. Memos store this key, so it must not change. The parameters are put in canonical
 * form, because the application's database may reorder their keys.
 */
export const memoKeyOf = ({
  call: { id, name, params },
  idReuseCount
}: Pick<HistoryCall, "call" | "idReuseCount">): string =>
  sha256(Formatter.formatJson([id, name, withSortedKeys(params), idReuseCount])).slice(0, 32)

/** A result or an approval belongs to the last message with a call of its id. Leaves out the provider's own calls. */
export const listHistoryCalls = ({ content }: Prompt.Prompt): ReadonlyArray<HistoryCall> => {
  const calls: Array<HistoryCall> = []
  const latestCallsById = new Map<string, ReadonlyArray<HistoryCall>>()
  const callByApprovalId = new Map<string, HistoryCall>()
  const readPart = (part: Prompt.Part, messageIndex: number): void => {
    if (part.type === "tool-call" && !part.providerExecuted) {
      const callsWithSameId = latestCallsById.get(part.id) ?? []
      const callsInSameMessage = callsWithSameId.filter((other) => other.messageIndex === messageIndex)
      const reusesInNewMessage = callsWithSameId[0] === undefined ? 0 : callsWithSameId[0].idReuseCount + 1
      const historyCall: HistoryCall = {
        call: part,
        messageIndex,
        idReuseCount: callsInSameMessage[0]?.idReuseCount ?? reusesInNewMessage
      }
      latestCallsById.set(part.id, [...callsInSameMessage, historyCall])
      calls.push(historyCall)
    } else if (part.type === "tool-result") {
      const callsWithoutResult = latestCallsById.get(part.id)?.filter(({ result }) => result === undefined) ?? []
      const answeredCall = callsWithoutResult.find(({ call }) => call.name === part.name) ?? callsWithoutResult[0]
      if (answeredCall !== undefined) answeredCall.result = { part, messageIndex }
    } else if (part.type === "tool-approval-request") {
      const askedCall = latestCallsById.get(part.toolCallId)?.at(-1)
      if (askedCall === undefined) return
      askedCall.isAsked = true
      callByApprovalId.set(part.approvalId, askedCall)
    } else if (part.type === "tool-approval-response") {
      const decidedCall = callByApprovalId.get(part.approvalId)
      // `effect/ai` runs a call if any response approves it, so a later denial does not replace an approval.
      const keepsApproval = decidedCall?.decision?.part.approved === true && !part.approved
      if (decidedCall !== undefined && !keepsApproval) decidedCall.decision = { part, messageIndex }
    }
  }
  for (const [messageIndex, message] of content.entries())
    if (message.role !== "system") for (const part of message.content) readPart(part, messageIndex)
  return calls
}

export const lacksResult = ({ result }: HistoryCall): boolean => result === undefined

export const countMessagesAfter = (
  { content }: Prompt.Prompt,
  messageIndex: number,
  role: "user" | "assistant"
): number => content.slice(messageIndex + 1).filter((message) => message.role === role).length
