/**
 * The approvals that a provider asks for its own tools. Its answer has ended by then, so the replies are a message, of which
 * the provider reads only their carried parts.
 */
import * as Effect from "effect/Effect"
import type { Chunk } from "../provider/passed.ts"
import type { Exchange } from "./exchanges.ts"
import type { Failure } from "./http.ts"
import type { ChatRequest } from "./turns.ts"

interface Given {
  readonly toolCallId?: string
  readonly approval?: { readonly id: string; readonly approved?: boolean; readonly reason?: string }
}

export const replyToProvider = Effect.fnUntraced(function* (
  turn: ChatRequest,
  exchange: Exchange,
  given: ReadonlyArray<Given>
): Effect.fn.Return<void, Failure> {
  const replies = given.flatMap(({ approval, toolCallId = "" }): ReadonlyArray<Chunk> => {
    const part = exchange.parts.get(toolCallId)
    const asked = part?.kind === "passed" ? part.chunks.at(-1) : undefined
    if (
      asked?.type !== "tool-approval-request" ||
      approval?.approved === undefined ||
      asked["approvalId"] !== approval.id
    )
      return []
    const { id: approvalId, ...reply } = approval
    return [{ type: "tool-approval-response", toolCallId, approvalId, ...reply, providerExecuted: true }]
  })
  if (replies.length === 0 || exchange !== turn.exchanges.last) return
  const { chat, context, id, owner } = turn
  const parts = replies.map(
    (carried) => ({ type: "text", text: "[a reply to an approval]", options: { toolscope: { carried } } }) as const
  )
  const denials = replies
    .filter(({ approved }) => approved === false)
    .map(({ toolCallId }) => ({ type: "tool-output-denied", toolCallId: toolCallId! }))
  const key = `reply to ${JSON.stringify(replies[0]!["approvalId"])} in ${exchange.answerId}`
  const options = { owner, context, key, keepsBody: true, shown: { replies: [...replies, ...denials] } }
  yield* chat.send(id, parts, options)
  exchange.end = undefined
})
