/**
 * The values of an identity that its text cannot tell apart: bytes are spelt as their length, and secrets as a mask. That
 * text must stay, so a claim stores a digest of these values beside it. Pure.
 *
 * - **The digest never changes.** Another one would refuse every duplicate of an earlier order.
 */
import { isObjectKeyword } from "effect/Predicate"
import * as Redacted from "effect/Redacted"
import { sha256 } from "../data/digest.ts"
import { sanitizeWhole } from "../data/json/json.ts"

const placeholder = /"(?:\[\d+ bytes\]|<redacted(?::[^"]*)?>)"/

export const hasHidden = (value: unknown): boolean => placeholder.test(JSON.stringify(sanitizeWhole(value)))

/** The rest of a text into which a template has put secrets. */
export const withoutMasks = (text: string): string => text.replaceAll(/<redacted(?::[^<>]*)?>/g, "")

const leavesOf = (json: unknown): ReadonlyArray<unknown> =>
  isObjectKeyword(json) ? Object.values(json).flatMap(leavesOf) : [json]

export const isAllHidden = (values: object): boolean =>
  hasHidden(values) && leavesOf(sanitizeWhole(values)).every(hasHidden)

const reveal = (u: unknown, above: ReadonlyArray<unknown> = []): unknown => {
  if (above.includes(u)) return null
  if (Redacted.isRedacted(u)) return reveal(Redacted.value(u), [...above, u])
  if (ArrayBuffer.isView(u)) return new Uint8Array(u.buffer, u.byteOffset, u.byteLength).join()
  if (u instanceof ArrayBuffer) return new Uint8Array(u).join()
  if (!isObjectKeyword(u) || !hasHidden(u)) return sanitizeWhole(u)
  const fields = sortedFields(u instanceof Map || u instanceof Set ? [...u] : u)
  return fields.map(([name, value]) => [name, reveal(value, [...above, u])])
}

const sortedFields = (object: object): ReadonlyArray<readonly [string, unknown]> =>
  Object.entries(object).toSorted(([a], [b]) => (a < b ? -1 : 1))

/** Returns `undefined` if these named values hide nothing. */
export const digestOfHidden = (mailbox: string, values: object): string | undefined => {
  const hidden = sortedFields(values).flatMap(([, value]) => (hasHidden(value) ? [reveal(value)] : []))
  return hidden.length === 0 ? undefined : sha256(JSON.stringify([mailbox, hidden])).slice(0, 16)
}
