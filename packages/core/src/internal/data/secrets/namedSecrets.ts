/**
 * Masks the secrets of JSON that has no schema to mark them. Names are only a guess, so use this only for text that is shown.
 */
import { isObject } from "effect/Predicate"
import { withoutUrlSecrets } from "./urlSecrets.ts"

const mask = "<redacted>"

/** The ends of names. The token of a page is a cursor. */
const names = [
  "passw(?:or)?d(?:[_-]?confirm(?:ation)?)?|passphrase|secret|authorization|cookie|credentials?",
  "(?:api|private|access|secret)[_-]?key",
  "(?<!(?:page|next|continuation)[_-]?)token"
].join("|")

const secretName = new RegExp(`(?:${names})$`, "i")

/** A text may hold JSON of its own, a variable, a flag or a header. After most names, a bare colon belongs to a sentence. */
const beforeSecret = [
  String.raw`(?:${names})(?:["']:\s?|=| = )`,
  String.raw`--[\w-]{0,32}(?:${names}) (?!-)`,
  String.raw`authorization: \w+ `,
  "(?:password|api[_-]?key|[_-]secret|(?:auth|access|private)[_-]token): ",
  ";pwd="
].join("|")

const secretInText = new RegExp(
  String.raw`(${beforeSecret})(?:"(?:[^"\\]|\\.){0,4096}"|'[^']{0,4096}'|[^\s"'&]+)`,
  "gi"
)

/** Lists of variables, headers and form fields have the name beside the value. */
const isSecretPair = (value: unknown): value is object =>
  isObject(value) && "value" in value && typeof value.name === "string" && secretName.test(value.name)

const maskField = (name: string, value: unknown): unknown => {
  const canBeSecret = value != null && typeof value !== "boolean"
  if (canBeSecret && secretName.test(name)) return mask
  if (isSecretPair(value)) return { ...value, value: mask }
  return typeof value === "string" ? withoutUrlSecrets(value).replace(secretInText, `$1${mask}`) : value
}

export const stringifyMasked = (json: unknown, isPublic?: (name: string, value: unknown) => boolean): string =>
  JSON.stringify(json, (name, value: unknown) => (isPublic?.(name, value) === true ? value : maskField(name, value)))
