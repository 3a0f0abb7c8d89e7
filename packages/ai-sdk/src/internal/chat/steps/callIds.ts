/**
 * Tools use their `toolCallId` as an idempotency key, so it must be unique among all chats. Most providers send random ids,
 * which stay. A counter such as `call_0` gets a suffix, which the provider never sees.
 */
import { createHash } from "node:crypto"

/** Whether an id looks random: it ends in 16 or more letters and digits, or contains the end of a UUID. */
export const looksRandom = (id: string): boolean => /[_-][a-z\d]{16,}$|^[a-z\d]{16,}$|[\da-f]{4}-[\da-f]{12}/i.test(id)

export const makeUniqueId = (id: string, chatId: string, turnNumber: number): string =>
  looksRandom(id) || id === ""
    ? id
    : `${id}_ts${createHash("sha256").update(`${turnNumber} ${chatId}`).digest("hex").slice(0, 16)}`

/**
 * Returns a function that removes our suffix from the ids of one request. An id keeps its suffix if an earlier call
 * has taken the bare id.
 */
export const makeSuffixRemover = (): ((id: string) => string) => {
  const fullIdByBareId = new Map<string, string>()
  return (id) => {
    const bareId = id.replace(/_ts[\da-f]{16}$/, "")
    if (!fullIdByBareId.has(bareId)) fullIdByBareId.set(bareId, id)
    return fullIdByBareId.get(bareId) === id ? bareId : id
  }
}
