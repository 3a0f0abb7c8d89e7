/**
 * Runs the calls that a person has approved through `effect/ai`, as one turn of `AiTools.runCalls`.
 *
 * - **One approval, one call.** `effect/ai` runs these calls before it asks the model, and drops their results if that fails.
 *   The loop remembers them. A log also knows the key of each, so a request that is sent again repeats nothing either.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Prompt } from "../effectAi.ts"
import { keyApproved } from "./approvalKeys.ts"
import type { Noted } from "./readCalls.ts"
import { type EmitResult, type Generation, runTurn } from "./runTurn.ts"

export interface Approved extends Noted {
  /** Names the request and its call. */
  readonly key: string
}

export const keyOfApproval = (approvalId: string, callId: string): string => JSON.stringify([approvalId, callId])

/** The calls that `effect/ai` is about to run, once for each yes that it finds. */
export const listApproved = ({ content }: Prompt.Prompt): Array<Approved> => {
  const parts = content.flatMap((message): ReadonlyArray<Prompt.Part> =>
    message.role === "system" ? [] : message.content
  )
  const approvals = parts.flatMap((part) =>
    part.type === "tool-approval-response" && part.approved ? part.approvalId : []
  )
  if (approvals.length === 0) return []
  const results = content.flatMap((message) => (message.role === "tool" ? message.content : []))
  const ended = new Set(results.flatMap((part) => (part.type === "tool-result" ? part.id : [])))
  const requests = new Map(
    parts.flatMap((part) =>
      part.type === "tool-approval-request" ? [[part.approvalId, part.toolCallId] as const] : []
    )
  )
  const calls = new Map(parts.flatMap((part) => (part.type === "tool-call" ? [[part.id, part] as const] : [])))
  const open = approvals.flatMap((approval) => {
    const call = calls.get(requests.get(approval) ?? "")
    return call === undefined || ended.has(call.id)
      ? []
      : { id: call.id, name: call.name, params: call.params, key: keyOfApproval(approval, call.id) }
  })
  const order = [...calls.keys()]
  return open.sort((a, b) => order.indexOf(a.id) - order.indexOf(b.id))
}

const withKey = (call: Approved, fiber: Fiber.Fiber<unknown, unknown>): Noted => ({
  ...call,
  options: keyApproved(fiber, [call.key, call.name, call.params])
})

/** Runs those that have no result yet. A stop gives a result too ("One approval, one call"). */
export const runApproved = (
  generation: Generation,
  calls: ReadonlyArray<Approved>
): Effect.Effect<void, never, any> => {
  const { lock, results } = generation.loop.approved
  const remember: EmitResult = (part) => {
    for (const { id, key } of calls) if (id === part.id && !part.preliminary) results.set(key, part)
  }
  const runFresh = Effect.withFiber((fiber) => {
    const fresh = new Map(calls.filter(({ key }) => !results.has(key)).map((call) => [call.id, withKey(call, fiber)]))
    return runTurn(generation, [...fresh.values()], remember)
  })
  return Effect.asVoid(lock.withPermit(runFresh))
}
