/**
 * Providers refuse a whole request for a lone surrogate: half a character, such as an emoji that a tool has cut in two.
 */
import * as Predicate from "effect/Predicate"
const loneSurrogate = /\p{Surrogate}/u
const loneSurrogates = new RegExp(loneSurrogate, "gu")

const isPlainObject = (value: unknown): value is { readonly [key: string]: unknown } =>
  Predicate.isObject(value) && [Object.prototype, null].includes(Object.getPrototypeOf(value) as object | null)

/** Replaces each lone surrogate in texts and keys by U+FFFD. Returns the value itself if it has none. */
export const toWellFormedDeep = <A>(value: A): A => (hasLoneSurrogate(value) ? replaceLoneSurrogates(value) : value)

/** Every request checks the whole conversation, which is nearly always well-formed, so the check copies nothing. */
const hasLoneSurrogate = (value: unknown): boolean => {
  if (typeof value === "string") return loneSurrogate.test(value)
  if (Array.isArray(value)) return value.some(hasLoneSurrogate)
  if (isPlainObject(value))
    for (const key in value) if (loneSurrogate.test(key) || hasLoneSurrogate(value[key])) return true
  return false
}

const replaceLoneSurrogates = <A>(value: A): A => {
  if (typeof value === "string") return value.replace(loneSurrogates, "\uFFFD") as A
  if (Array.isArray(value)) {
    const items = (value as ReadonlyArray<unknown>).map(replaceLoneSurrogates)
    return items.every((item, i) => item === value[i]) ? value : (items as A)
  }
  if (!isPlainObject(value)) return value
  const entries = Object.entries(value)
  const replaced = replaceLoneSurrogates(entries)
  return replaced === entries ? value : (Object.fromEntries(replaced) as A)
}

export const isBlank = (text: string): boolean => !/\S/.test(text)
