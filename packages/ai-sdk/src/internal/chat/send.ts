/**
 * `chats.send`: a durable agent for a script, without a request.
 */
import type { Chat } from "@toolscope/agent"
import { sendAndWait } from "@toolscope/agent/internal/shared/chats"
import type { Json } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import { isObject } from "effect/Predicate"
import * as Struct from "effect/Struct"
import type { Chats } from "./types.ts"

/**
 * How far the agent has got with a message.
 *
 * @since 0.6.0
 */
export interface ChatAnswer {
  /** `"Answered"`, `"Suspended"` while the answer waits for a person, or another end of an agent, such as `"Stopped"` or `"BudgetExceeded"`. */
  readonly end: string
  /** The text of the model's last step. */
  readonly text: string
  /** The JSON of the answer, with the option `output`. */
  readonly value?: Json
  /** The open questions of the chat. Pass an `id` to `answer` or `deny`. With a `warning`, a yes may repeat a write. */
  readonly questions: ReadonlyArray<{
    readonly id: string
    readonly kind: "approval" | "browser" | "question"
    readonly tool: string
    readonly prompt: string
    readonly schema: Json
    readonly params?: Json
    readonly warning?: string
    readonly approver?: "reviewer"
  }>
}

/**
 * The chats that `createChats` returns.
 *
 * @since 0.6.0
 */
export interface SendingChats extends Chats {
  /**
   * Sends a message as `owner`, and resolves with the answer, or with the questions for which it waits.
   *
   * `id` names the message in its chat. Send the same message and id again to continue after a crash, after a failure of the model, or after you have
   * answered its questions: no finished call runs twice, and a finished answer is returned as it is. Tools get the fields of `context`, which is stored.
   *
   * Rejects if the model fails, if the chat is another user's, if the id belongs to another text, or if the chats are closed before the answer.
   */
  readonly send: (
    chat: string,
    message: string,
    options: { readonly owner: string; readonly id: string; readonly context?: { readonly [field: string]: Json } }
  ) => Promise<ChatAnswer>
}

type Arguments = Parameters<SendingChats["send"]>

const isText = (u: unknown): boolean => typeof u === "string" && u !== ""

export const checkSend = (message: unknown, options: unknown): void => {
  const { context = {}, id, owner, ...others } = Object(options) as Record<string, unknown>
  const wrong = [
    !isText(message) && "the message must be text that is not empty",
    !isText(owner) && "pass owner, the id of the chat's user",
    !isText(id) && "pass id, a text that names this message, and is the same after a restart",
    !isObject(context) && "context must be an object",
    ...Object.keys(others).map((name) => `unknown option ${JSON.stringify(name)}; known are owner, id, context`)
  ].filter((why) => why !== false)
  if (wrong.length > 0) throw new TypeError(`chats.send(): ${wrong.join("; ")}`)
}

export const send = Effect.fnUntraced(function* (
  service: Chat.Service,
  ...[chat, message, { context = {}, id, owner }]: Arguments
): Effect.fn.Return<ChatAnswer, unknown> {
  const { ended, questions, text } = yield* sendAndWait(service, chat, message, { owner, id, context })
  const { end, why = end } = ended
  if (end === "ModelFailed" || end === "Failed")
    return yield* Effect.fail(new Error(`chats.send(): the answer has failed (${why}): send it again with the same id`))
  return {
    ...Struct.pick(ended, ["end", "value"]),
    text,
    questions: questions.map((asked) => ({
      id: asked.question,
      ...Struct.pick(asked, ["kind", "tool", "prompt", "schema", "params", "warning", "approver"])
    }))
  }
})
