/**
 * The user of a chat, as the functions of an application get it.
 */
import * as Chat from "@toolscope/agent/Chat"
import type { Json } from "@toolscope/promise"

/**
 * The chat, its user, and the fields of the `context` that `user` returned for the last message. A tool of the AI SDK gets
 * this as its `context`, in `execute` and in `needsApproval`.
 *
 * @since 0.3.0
 */
export interface ChatContext {
  readonly chatId: string
  readonly userId: string
  readonly [field: string]: Json
}

export const toChatContext = ({ context, id, owner = "" }: Chat.Current): ChatContext => ({
  ...(context as object | undefined),
  chatId: id,
  userId: owner
})

/** The chat of each event that we have passed to a callback, for `currentChat(event)`. */
export const chatOfEvent: WeakMap<object, ChatContext> = new WeakMap()

/**
 * Returns the chat for which a tool of `@toolscope/promise`, an approval rule, an undo or a probe runs. Call it before the
 * first `await`. In a callback such as `onError`, pass its event. Throws anywhere else.
 *
 * @category In a handler
 * @since 0.3.0
 */
export const currentChat = (event: object = {}): ChatContext =>
  chatOfEvent.get(event) ?? toChatContext(Chat.currentUnsafe())
