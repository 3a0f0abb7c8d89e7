/** Tells the stored turns of a named conversation (`job/conversations/conversation.ts`) from other sessions. */
import type { Tick } from "./encode.ts"

const prefix = "conversation:"

/** As an owner, a conversation neither lends its keys nor shows its parameters to another one. */
export const conversationOwner = (name: string): string => prefix + name

export const isConversation = (user: string): boolean => user.startsWith(prefix)

/** Reads the first tick of a session. The keeper of a chat has a name, whatever its user is called. */
export const isStoredTurn = (first: Pick<Tick, "keeper" | "user"> | undefined): boolean =>
  first?.keeper === "" && first.user?.startsWith(prefix) === true
