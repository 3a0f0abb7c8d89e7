/**
 * The identity of a write (its deduplication key) is compared as text, in which some values are *hidden*: bytes appear
 * as their length, and secrets as a mask. Stored claims depend on that text, so a claim tells such values apart by a
 * digest that it stores beside it. Pure.
 *
 * - **The digest never changes.** Another one would refuse every duplicate of an earlier order.
 */
import { isObjectKeyword } from "effect/Predicate"
import * as Redacted from "effect/Redacted"
import { sha256 } from "../data/digest.ts"
import { sanitizeWhole } from "../data/json/json.ts"

const hiddenValuePattern = /"(?:\[\d+ bytes\]|<redacted(?::[^"]*)?>)"/

export const hasHiddenValue = (value: unknown): boolean => hiddenValuePattern.test(JSON.stringify(sanitizeWhole(value)))

/** Removes the masks that secrets leave when a template puts them into a text. */
export const withoutMasks = (text: string): string => text.replaceAll(/<redacted(?::[^<>]*)?>/g, "")

const leavesOf = (json: unknown): ReadonlyArray<unknown> =>
  isObjectKeyword(json) ? Object.values(json).flatMap(leavesOf) : [json]

export const areAllValuesHidden = (values: object): boolean =>
  hasHiddenValue(values) && leavesOf(sanitizeWhole(values)).every(hasHiddenValue)

/** The real content of a value, for the digest only. A circular reference becomes `null`. */
const reveal = (input: unknown, ancestors: ReadonlyArray<unknown> = []): unknown => {
  if (ancestors.includes(input)) return null
  if (Redacted.isRedacted(input)) return reveal(Redacted.value(input), [...ancestors, input])
  if (ArrayBuffer.isView(input)) return new Uint8Array(input.buffer, input.byteOffset, input.byteLength).join()
  if (input instanceof ArrayBuffer) return new Uint8Array(input).join()
  if (!isObjectKeyword(input) || !hasHiddenValue(input)) return sanitizeWhole(input)
  const fields = sortedFields(input instanceof Map || input instanceof Set ? [...input] : input)
  return fields.map(([name, value]) => [name, reveal(value, [...ancestors, input])])
}

const sortedFields = (object: object): ReadonlyArray<readonly [string, unknown]> =>
  Object.entries(object).toSorted(([a], [b]) => (a < b ? -1 : 1))

/** Returns `undefined` if these named values hide nothing. */
export const digestHiddenValues = (mailbox: string, values: object): string | undefined => {
  const hidden = sortedFields(values).flatMap(([, value]) => (hasHiddenValue(value) ? [reveal(value)] : []))
  return hidden.length === 0 ? undefined : sha256(JSON.stringify([mailbox, hidden])).slice(0, 16)
}
