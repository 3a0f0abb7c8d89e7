/**
 * Masks the secrets of JSON that has no schema to mark them. Names are only a guess, so use this only for text that is shown.
 */
import { isObject } from "effect/Predicate"
import { withoutUrlSecrets } from "./urlSecrets.ts"

const redacted = "<redacted>"

/** How the names of secrets end. The token of a page is only a cursor, so it is excluded. */
const secretNameEndings = [
  "passw(?:or)?d(?:[_-]?confirm(?:ation)?)?|passphrase|secret|authorization|cookie|credentials?",
  "(?:api|private|access|secret)[_-]?key",
  "(?<!(?:page|next|continuation)[_-]?)token"
].join("|")

const secretName = new RegExp(`(?:${secretNameEndings})$`, "i")

/**
 * What precedes a secret in a text: a key of JSON, a variable, a flag or a header. A bare colon counts only after a few
 * names, because it mostly belongs to a sentence.
 */
const secretPrefix = [
  String.raw`(?:${secretNameEndings})(?:["']:\s?|=| = )`,
  String.raw`--[\w-]{0,32}(?:${secretNameEndings}) (?!-)`,
  String.raw`authorization: \w+ `,
  "(?:password|api[_-]?key|[_-]secret|(?:auth|access|private)[_-]token): ",
  ";pwd="
].join("|")

const secretInText = new RegExp(
  String.raw`(${secretPrefix})(?:"(?:[^"\\]|\\.){0,4096}"|'[^']{0,4096}'|[^\s"'&]+)`,
  "gi"
)

/** Lists of variables, headers and form fields have the name beside the value. */
const isSecretPair = (value: unknown): value is object =>
  isObject(value) && "value" in value && typeof value.name === "string" && secretName.test(value.name)

const maskField = (name: string, value: unknown): unknown => {
  const canBeSecret = value != null && typeof value !== "boolean"
  if (canBeSecret && secretName.test(name)) return redacted
  if (isSecretPair(value)) return { ...value, value: redacted }
  return typeof value === "string" ? withoutUrlSecrets(value).replace(secretInText, `$1${redacted}`) : value
}

export const stringifyMasked = (json: unknown, isPublic?: (name: string, value: unknown) => boolean): string =>
  JSON.stringify(json, (name, value: unknown) => (isPublic?.(name, value) === true ? value : maskField(name, value)))
