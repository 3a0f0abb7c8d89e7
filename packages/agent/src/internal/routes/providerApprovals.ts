/**
 * Replies to the approvals that a provider requests for its own tools. The model's response has ended by then, so we
 * send the replies as a new message. Each reply is in the option `carried` of a text part, and the provider reads only
 * that option.
 *
 * `keepsBody` makes the message reuse the `body` of the last one's context, and `shown` is data for the page, which the
 * model does not read.
 */
import * as Effect from "effect/Effect"
import type { Chunk } from "../provider/passed.ts"
import type { Exchange } from "./exchanges.ts"
import type { Failure } from "./http.ts"
import type { ChatRequest } from "./chatRequests.ts"

interface ClientToolPart {
  readonly toolCallId?: string
  readonly approval?: { readonly id: string; readonly approved?: boolean; readonly reason?: string }
}

export const sendProviderApprovals = Effect.fnUntraced(function* (
  chatRequest: ChatRequest,
  exchange: Exchange,
  clientParts: ReadonlyArray<ClientToolPart>
): Effect.fn.Return<void, Failure> {
  const replies = clientParts.flatMap(({ approval, toolCallId = "" }): ReadonlyArray<Chunk> => {
    const part = exchange.parts.get(toolCallId)
    const lastChunk = part?.kind === "passed" ? part.chunks.at(-1) : undefined
    if (
      lastChunk?.type !== "tool-approval-request" ||
      approval?.approved === undefined ||
      lastChunk["approvalId"] !== approval.id
    )
      return []
    const { id: approvalId, ...reply } = approval
    return [{ type: "tool-approval-response", toolCallId, approvalId, ...reply, providerExecuted: true }]
  })
  if (replies.length === 0 || exchange !== chatRequest.exchanges.last) return
  const { chat, context, id, owner } = chatRequest
  const parts = replies.map(
    (reply) => ({ type: "text", text: "[a reply to an approval]", options: { toolscope: { carried: reply } } }) as const
  )
  const denials = replies
    .filter(({ approved }) => approved === false)
    .map(({ toolCallId }) => ({ type: "tool-output-denied", toolCallId: toolCallId! }))
  const key = `reply to ${JSON.stringify(replies[0]!["approvalId"])} in ${exchange.answerId}`
  const options = { owner, context, key, keepsBody: true, shown: { replies: [...replies, ...denials] } }
  yield* chat.send(id, parts, options)
  exchange.end = undefined
})
