/**
 * Finds the words of a result that a model may pass on to its next write, such as a ticket's id. Pure.
 */

/** Every result of a tool has much the same value there, so a write that has it too shows nothing. */
const commonField = /^(?:_tag|status|state|outcome|type|kind|object|currency)$/i

const maxWords = 100
const maxWordLength = 500
const maxSearchedLength = 10_000

export const listValues = (json: unknown): ReadonlyArray<string> => {
  if (typeof json === "object" && json !== null)
    return Object.entries(json).flatMap(([name, value]) => (commonField.test(name) ? [] : listValues(value)))
  return typeof json === "string" || typeof json === "number" ? [String(json)] : []
}

/** A word may have joints, as an id or an address has. */
const splitIntoWords = (text: string): ReadonlyArray<string> =>
  text.slice(0, maxSearchedLength).match(/[\p{L}\p{N}]+(?:[-_.@/][\p{L}\p{N}]+)*/gu) ?? []

/** The values without a space, and then the words of all values. The names of fields are no words. */
export const listWords = (json: unknown): ReadonlyArray<string> => {
  const values = listValues(json)
  const wholeWords = values.filter((value) => value.length <= maxWordLength && /^\S+$/.test(value))
  const words = values.flatMap(splitIntoWords).filter(({ length }) => length <= maxWordLength)
  return [...new Set([...wholeWords, ...words.filter((word) => /\p{N}/u.test(word)), ...words])]
}

/** The likeliest ids of a result. They are copies, because a slice would keep the whole result alive. */
export const pickResultWords = (json: unknown): ReadonlyArray<string> =>
  structuredClone(listWords(json).slice(0, maxWords))
