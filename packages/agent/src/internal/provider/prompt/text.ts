/**
 * Providers refuse a whole request for half a character, such as an emoji that a tool has cut in two.
 */
import * as Predicate from "effect/Predicate"
const half = /\p{Surrogate}/u
const halves = new RegExp(half, "gu")

const isPlain = (u: unknown): u is { readonly [key: string]: unknown } =>
  Predicate.isObject(u) && [Object.prototype, null].includes(Object.getPrototypeOf(u) as object | null)

/** Replaces each half character in texts and keys by U+FFFD. Returns the value itself if it has none. */
export const wellFormed = <A>(value: A): A => (hasHalves(value) ? mend(value) : value)

/** Every request checks the whole conversation, which is nearly always well-formed, so the check copies nothing. */
const hasHalves = (value: unknown): boolean => {
  if (typeof value === "string") return half.test(value)
  if (Array.isArray(value)) return value.some(hasHalves)
  if (isPlain(value)) for (const key in value) if (half.test(key) || hasHalves(value[key])) return true
  return false
}

const mend = <A>(value: A): A => {
  if (typeof value === "string") return value.replace(halves, "\uFFFD") as A
  if (Array.isArray(value)) {
    const items = (value as ReadonlyArray<unknown>).map(mend)
    return items.every((item, i) => item === value[i]) ? value : (items as A)
  }
  if (!isPlain(value)) return value
  const entries = Object.entries(value)
  const mended = mend(entries)
  return mended === entries ? value : (Object.fromEntries(mended) as A)
}

export const isBlank = (text: string): boolean => !/\S/.test(text)
