/**
 * Approvals, which the AI SDK keeps in the messages. Messages may be sent twice, so we claim an approval before its call starts.
 *
 * To *claim* an approval is to mark it as used, so that its call runs only once. A second request with the same
 * approval gets the remembered result.
 */
import { jsonOf } from "@toolscope/adapter/internal/shared/portable"
import type { ModelMessage, ToolApprovalRequest, ToolCallPart } from "ai"
import * as Equal from "effect/Equal"
import type { CallResult } from "./arrival.ts"
import type { ApprovalResponse } from "./types.ts"

export interface Approval {
  readonly id: string
  /** A later call has the same id as the one that was approved: some providers number calls anew in each request. */
  readonly isOutdated: boolean
  readonly request: ToolApprovalRequest
  readonly response: ApprovalResponse
}

/** The approvals in the last message whose calls have no result there, by the ids of the calls, in the order of the model. */
export const findApprovals = (messages: ReadonlyArray<ModelMessage>): ReadonlyMap<string, Approval> => {
  const approved = new Map<string, Approval>()
  const lastMessage = messages.at(-1)
  if (lastMessage?.role !== "tool") return approved
  const requestsById = new Map<string, ToolApprovalRequest>()
  const outdatedIds = new Set<string>()
  for (const { content, role } of messages) {
    if (role !== "assistant" || typeof content === "string") continue
    for (const part of content) {
      if (part.type === "tool-approval-request") requestsById.set(part.approvalId, part)
      if (part.type === "tool-call")
        for (const [approvalId, { toolCallId }] of requestsById)
          if (toolCallId === part.toolCallId) outdatedIds.add(approvalId)
    }
  }
  const finishedCallIds = new Set(
    lastMessage.content.flatMap((part) => (part.type === "tool-result" ? [part.toolCallId] : []))
  )
  for (const part of lastMessage.content) {
    if (part.type !== "tool-approval-response" || !part.approved) continue
    const { approvalId: id } = part
    const request = requestsById.get(id)
    if (request !== undefined && !finishedCallIds.has(request.toolCallId) && !approved.has(request.toolCallId))
      approved.set(request.toolCallId, { id, isOutdated: outdatedIds.has(id), request, response: part })
  }
  const ranks = new Map([...requestsById.keys()].map((id, rank) => [id, rank]))
  return new Map([...approved].sort(([, a], [, b]) => ranks.get(a.id)! - ranks.get(b.id)!))
}

/** The approvals that were used in this process, and the results of the newest ones. */
const usedApprovalIds = new Set<string>()
const resultsByApproval = new Map<string, Promise<CallResult>>()
const maxRememberedResults = 1_000

/** The default of the option `claim`: grants each approval once in this process. */
export const claimInProcess = (approvalId: string): boolean => {
  if (usedApprovalIds.has(approvalId)) return false
  usedApprovalIds.add(approvalId)
  return true
}

/** The call did not start, so its approval can still be used. */
export const releaseClaim = (approvalId: string): void => {
  usedApprovalIds.delete(approvalId)
  resultsByApproval.delete(approvalId)
}

/** The approvals that this process claimed for a plan that could not start. The application's `claim` would not grant them again. */
const retainedClaims = new Set<string>()

export const retainClaim = (approvalId: string): void => {
  retainedClaims.add(approvalId)
}

export const takeRetainedClaim = (approvalId: string): boolean => retainedClaims.delete(approvalId)

export const rememberResult = (approvalId: string, result: Promise<CallResult>): void => {
  resultsByApproval.set(approvalId, result)
  const [oldest] = resultsByApproval.keys()
  if (resultsByApproval.size > maxRememberedResults && oldest !== undefined) resultsByApproval.delete(oldest)
}

export const findEarlierResult = (approvalId: string): Promise<CallResult> | undefined =>
  resultsByApproval.get(approvalId)

export const deniedBeforeMessage = "this call was already refused, and the person has not written since"

/** Whether a person has denied an equal call since their last message. A call that they have approved beside it still runs. */
export const wasDenied = (
  messages: ReadonlyArray<ModelMessage>,
  call: { readonly toolCallId: string; readonly toolName: string; readonly input: unknown }
): boolean => {
  const messagesSinceUser = messages.slice(messages.findLastIndex(({ role }) => role === "user") + 1)
  const callsById = new Map<string, ToolCallPart>()
  const callsByApproval = new Map<string, ToolCallPart | undefined>()
  for (const { content } of messagesSinceUser)
    for (const part of typeof content === "string" ? [] : content) {
      if (part.type === "tool-call") callsById.set(part.toolCallId, part)
      if (part.type === "tool-approval-request" && part.isAutomatic !== true)
        callsByApproval.set(part.approvalId, callsById.get(part.toolCallId))
      const deniedCall =
        part.type === "tool-approval-response" && !part.approved ? callsByApproval.get(part.approvalId) : undefined
      if (deniedCall?.toolName === call.toolName && Equal.equals(jsonOf(deniedCall.input), jsonOf(call.input)))
        return !findApprovals(messages).has(call.toolCallId)
    }
  return false
}
