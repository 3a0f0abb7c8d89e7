/**
 * Tools use their `toolCallId` as an idempotency key, so it must be unique among all chats. Most providers send random ids,
 * which stay. A counter such as `call_0` gets a suffix, which the provider never sees.
 */
import { createHash } from "node:crypto"

export const isUnique = (id: string): boolean => /[_-][a-z\d]{16,}$|^[a-z\d]{16,}$|[\da-f]{4}-[\da-f]{12}/i.test(id)

export const uniqueId = (id: string, chat: string, turn: number): string =>
  isUnique(id) || id === ""
    ? id
    : `${id}_ts${createHash("sha256").update(`${turn} ${chat}`).digest("hex").slice(0, 16)}`

/** Returns a function that gives the calls of one request their first ids, unless an earlier call has taken that id. */
export const providerIds = (): ((id: string) => string) => {
  const owners = new Map<string, string>()
  return (id) => {
    const first = id.replace(/_ts[\da-f]{16}$/, "")
    if (!owners.has(first)) owners.set(first, id)
    return owners.get(first) === id ? first : id
  }
}
