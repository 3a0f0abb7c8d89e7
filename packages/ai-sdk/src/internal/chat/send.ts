/**
 * `chats.send`: a durable agent for a script, without a request.
 */
import type { Chat } from "@toolscope/agent"
import { sendAndWait } from "@toolscope/agent/internal/shared/chats"
import * as Effect from "effect/Effect"
import { isObject } from "effect/Predicate"
import * as Struct from "effect/Struct"
import type { ChatAnswer, Chats } from "./types.ts"

type Arguments = Parameters<Required<Chats>["send"]>

const isText = (u: unknown): boolean => typeof u === "string" && u !== ""

export const checkSend = (chat: unknown, message: unknown, options: unknown): void => {
  const { context = {}, id, owner, ...others } = Object(options) as Record<string, unknown>
  const wrong = [
    !isText(chat) && "the id of the chat must be text that is not empty",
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
  isNested: boolean,
  ...[chat, message, { context = {}, id, owner }]: Arguments
): Effect.fn.Return<ChatAnswer, unknown> {
  const { ended, questions, text } = yield* sendAndWait(service, chat, message, { owner, id, context, isNested })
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
