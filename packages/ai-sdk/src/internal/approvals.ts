/**
 * Approvals, which the AI SDK keeps in the messages. Messages may be sent twice, so we claim an approval before its call starts.
 */
import { jsonOf } from "@toolscope/adapter/internal/shared/portable"
import type { ModelMessage, ToolApprovalRequest, ToolCallPart } from "ai"
import * as Equal from "effect/Equal"
import type { Result } from "./arrival.ts"
import type { ApprovalResponse } from "./types.ts"

export interface Approval {
  readonly id: string
  /** A later call has the same id as the one that was approved: some providers number calls anew in each request. */
  readonly isOutdated: boolean
  readonly request: ToolApprovalRequest
  readonly response: ApprovalResponse
}

/** The approvals in the last message whose calls have no result there, by the ids of the calls, in the order of the model. */
export const approvalsIn = (messages: ReadonlyArray<ModelMessage>): ReadonlyMap<string, Approval> => {
  const approved = new Map<string, Approval>()
  const last = messages.at(-1)
  if (last?.role !== "tool") return approved
  const calls = new Map<string, ToolApprovalRequest>()
  const outdated = new Set<string>()
  for (const { content, role } of messages) {
    if (role !== "assistant" || typeof content === "string") continue
    for (const part of content) {
      if (part.type === "tool-approval-request") calls.set(part.approvalId, part)
      if (part.type === "tool-call")
        for (const [approval, { toolCallId }] of calls) if (toolCallId === part.toolCallId) outdated.add(approval)
    }
  }
  const done = new Set(last.content.flatMap((part) => (part.type === "tool-result" ? [part.toolCallId] : [])))
  for (const part of last.content) {
    if (part.type !== "tool-approval-response" || !part.approved) continue
    const { approvalId: id } = part
    const request = calls.get(id)
    if (request !== undefined && !done.has(request.toolCallId) && !approved.has(request.toolCallId))
      approved.set(request.toolCallId, { id, isOutdated: outdated.has(id), request, response: part })
  }
  const ranks = new Map([...calls.keys()].map((id, rank) => [id, rank]))
  return new Map([...approved].sort(([, a], [, b]) => ranks.get(a.id)! - ranks.get(b.id)!))
}

/** The approvals that were used in this process, and the results of the newest ones. */
const used = new Set<string>()
const results = new Map<string, Promise<Result>>()
const kept = 1_000

export const claimHere = (approval: string): boolean => {
  if (used.has(approval)) return false
  used.add(approval)
  return true
}

/** The call did not start, so its approval can still be used. */
export const giveBack = (approval: string): void => {
  used.delete(approval)
  results.delete(approval)
}

/** The approvals that this process claimed for a plan that could not start. The application's `claim` would not grant them again. */
const held = new Set<string>()

export const hold = (approval: string): void => {
  held.add(approval)
}

export const takeHeld = (approval: string): boolean => held.delete(approval)

export const remember = (approval: string, result: Promise<Result>): void => {
  results.set(approval, result)
  const [oldest] = results.keys()
  if (results.size > kept && oldest !== undefined) results.delete(oldest)
}

export const remembered = (approval: string): Promise<Result> | undefined => results.get(approval)

export const deniedBefore = "this call was already refused, and the person has not written since"

/** Whether a person has denied an equal call since their last message. A call that they have approved beside it still runs. */
export const wasDenied = (
  messages: ReadonlyArray<ModelMessage>,
  call: { readonly toolCallId: string; readonly toolName: string; readonly input: unknown }
): boolean => {
  const since = messages.slice(messages.findLastIndex(({ role }) => role === "user") + 1)
  const [calls, asked] = [new Map<string, ToolCallPart>(), new Map<string, ToolCallPart | undefined>()]
  for (const { content } of since)
    for (const part of typeof content === "string" ? [] : content) {
      if (part.type === "tool-call") calls.set(part.toolCallId, part)
      if (part.type === "tool-approval-request" && part.isAutomatic !== true)
        asked.set(part.approvalId, calls.get(part.toolCallId))
      const denied = part.type === "tool-approval-response" && !part.approved ? asked.get(part.approvalId) : undefined
      if (denied?.toolName === call.toolName && Equal.equals(jsonOf(denied.input), jsonOf(call.input)))
        return !approvalsIn(messages).has(call.toolCallId)
    }
  return false
}
