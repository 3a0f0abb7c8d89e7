/**
 * Runs the calls that a person has approved through `effect/ai`, as one turn of `AiTools.runCalls`.
 *
 * - **One approval, one call.** `effect/ai` runs these calls before it asks the model, and drops their results if that fails.
 *   The loop remembers them. A log also knows the key of each, so a request that is sent again repeats nothing either.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Prompt } from "../effectAi.ts"
import { idempotencyKeyForApproved } from "./approvalKeys.ts"
import type { CollectedCall } from "./decodeTurn.ts"
import { type EmitResult, type Generation, runTurn } from "./runTurn.ts"

export interface ApprovedCall extends CollectedCall {
  /** Identifies the approval request together with its call. The loop stores the call's result under this key. */
  readonly approvalKey: string
}

export const keyOfApproval = (approvalId: string, callId: string): string => JSON.stringify([approvalId, callId])

/**
 * The approved calls that have no result in the prompt, which `effect/ai` is about to run. Lists a call once for each
 * approval.
 */
export const listApprovedCalls = ({ content }: Prompt.Prompt): Array<ApprovedCall> => {
  const parts = content.flatMap((message): ReadonlyArray<Prompt.Part> =>
    message.role === "system" ? [] : message.content
  )
  const approvalIds = parts.flatMap((part) =>
    part.type === "tool-approval-response" && part.approved ? part.approvalId : []
  )
  if (approvalIds.length === 0) return []
  const toolMessageParts = content.flatMap((message) => (message.role === "tool" ? message.content : []))
  const idsWithResult = new Set(toolMessageParts.flatMap((part) => (part.type === "tool-result" ? part.id : [])))
  const callIdByApproval = new Map(
    parts.flatMap((part) =>
      part.type === "tool-approval-request" ? [[part.approvalId, part.toolCallId] as const] : []
    )
  )
  const callsById = new Map(parts.flatMap((part) => (part.type === "tool-call" ? [[part.id, part] as const] : [])))
  const callsWithoutResult = approvalIds.flatMap((approvalId) => {
    const call = callsById.get(callIdByApproval.get(approvalId) ?? "")
    return call === undefined || idsWithResult.has(call.id)
      ? []
      : { id: call.id, name: call.name, params: call.params, approvalKey: keyOfApproval(approvalId, call.id) }
  })
  const idsInModelOrder = [...callsById.keys()]
  return callsWithoutResult.sort((a, b) => idsInModelOrder.indexOf(a.id) - idsInModelOrder.indexOf(b.id))
}

const withIdempotencyKey = (call: ApprovedCall, fiber: Fiber.Fiber<unknown, unknown>): CollectedCall => ({
  ...call,
  options: idempotencyKeyForApproved(fiber, [call.approvalKey, call.name, call.params])
})

/**
 * Runs the calls whose results the loop does not remember yet. A stopped call gets a result too, and so does not run again
 * ("One approval, one call").
 */
export const runApprovedCalls = (
  generation: Generation,
  calls: ReadonlyArray<ApprovedCall>
): Effect.Effect<void, never, any> => {
  const { lock, results } = generation.loop.approved
  const rememberResult: EmitResult = (part) => {
    for (const { id, approvalKey } of calls) if (id === part.id && !part.preliminary) results.set(approvalKey, part)
  }
  const runPendingCalls = Effect.withFiber((fiber) => {
    const pendingById = new Map(
      calls
        .filter(({ approvalKey }) => !results.has(approvalKey))
        .map((call) => [call.id, withIdempotencyKey(call, fiber)])
    )
    return runTurn(generation, [...pendingById.values()], rememberResult)
  })
  return Effect.asVoid(lock.withPermit(runPendingCalls))
}
