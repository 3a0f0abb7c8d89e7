/** Tells the stored turns of a named conversation (`job/conversations/conversation.ts`) from other sessions. */
import type { Tick } from "./encode.ts"

const conversationPrefix = "conversation:"

/**
 * The name under which a conversation is stored as the user of its sessions. Because these names differ, one
 * conversation never reuses another's idempotency keys, or sees its parameters.
 */
export const conversationOwner = (name: string): string => conversationPrefix + name

export const isConversationOwner = (user: string): boolean => user.startsWith(conversationPrefix)

/**
 * Judges by the first tick of a session. Its `keeper`, the service that runs it, is empty for a conversation. A chat's
 * service has a name, so a chat whose user happens to have our prefix does not match.
 */
export const isStoredTurn = (firstTick: Pick<Tick, "keeper" | "user"> | undefined): boolean =>
  firstTick?.keeper === "" && firstTick.user?.startsWith(conversationPrefix) === true
