/**
 * Reads the calls of an application's history, each with its approval and its result. Pure.
 */
import { canonical, sha256 } from "@toolscope/core/internal/shared/data"
import * as Formatter from "effect/Formatter"
import type { Prompt } from "../../effectAi.ts"
import type { Noted } from "../readCalls.ts"

/** A part, and the index of its message. */
interface LocatedPart<Part> {
  readonly part: Part
  readonly at: number
}

export interface Listed {
  readonly call: Omit<Noted, "options">
  readonly at: number
  /** Some providers number their calls anew in each response. This counts the earlier messages that use its id. */
  readonly reuses: number
  /** Whether the history has an approval request for this call. */
  isAsked?: true
  decision?: LocatedPart<Prompt.ToolApprovalResponsePart>
  result?: LocatedPart<Prompt.ToolResultPart>
}

/**
 * Identifies a call across requests. Memos store this key, so it must not change. The parameters are put in canonical
 * form, because the application's database may reorder their keys.
 */
export const keyOf = ({ call: { id, name, params }, reuses }: Pick<Listed, "call" | "reuses">): string =>
  sha256(Formatter.formatJson([id, name, canonical(params), reuses])).slice(0, 32)

/** A result or an approval belongs to the last message with a call of its id. Leaves out the provider's own calls. */
export const listCalls = ({ content }: Prompt.Prompt): ReadonlyArray<Listed> => {
  const calls: Array<Listed> = []
  const latestCallsById = new Map<string, ReadonlyArray<Listed>>()
  const callByApprovalId = new Map<string, Listed>()
  const readPart = (part: Prompt.Part, messageIndex: number): void => {
    if (part.type === "tool-call" && !part.providerExecuted) {
      const callsWithSameId = latestCallsById.get(part.id) ?? []
      const callsInSameMessage = callsWithSameId.filter((other) => other.at === messageIndex)
      const reusesInNewMessage = callsWithSameId[0] === undefined ? 0 : callsWithSameId[0].reuses + 1
      const historyCall: Listed = {
        call: part,
        at: messageIndex,
        reuses: callsInSameMessage[0]?.reuses ?? reusesInNewMessage
      }
      latestCallsById.set(part.id, [...callsInSameMessage, historyCall])
      calls.push(historyCall)
    } else if (part.type === "tool-result") {
      const callsWithoutResult = latestCallsById.get(part.id)?.filter(({ result }) => result === undefined) ?? []
      const answeredCall = callsWithoutResult.find(({ call }) => call.name === part.name) ?? callsWithoutResult[0]
      if (answeredCall !== undefined) answeredCall.result = { part, at: messageIndex }
    } else if (part.type === "tool-approval-request") {
      const askedCall = latestCallsById.get(part.toolCallId)?.at(-1)
      if (askedCall === undefined) return
      askedCall.isAsked = true
      callByApprovalId.set(part.approvalId, askedCall)
    } else if (part.type === "tool-approval-response") {
      const decidedCall = callByApprovalId.get(part.approvalId)
      // `effect/ai` runs a call if any response approves it, so a later denial does not replace an approval.
      const keepsApproval = decidedCall?.decision?.part.approved === true && !part.approved
      if (decidedCall !== undefined && !keepsApproval) decidedCall.decision = { part, at: messageIndex }
    }
  }
  for (const [messageIndex, message] of content.entries())
    if (message.role !== "system") for (const part of message.content) readPart(part, messageIndex)
  return calls
}

export const isOpen = ({ result }: Listed): boolean => result === undefined

export const countAfter = ({ content }: Prompt.Prompt, messageIndex: number, role: "user" | "assistant"): number =>
  content.slice(messageIndex + 1).filter((message) => message.role === role).length
