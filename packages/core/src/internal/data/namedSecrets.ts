/**
 * Masks the secrets of JSON that has no schema to mark them. Names are only a guess, so use this only for text that is shown.
 */
import { withoutUrlSecrets } from "./urlSecrets.ts"

const mask = "<redacted>"

/** The ends of names. The token of a page is a cursor. */
const names = [
  "passw(?:or)?d|passphrase|secret|authorization|cookie|credentials?",
  "(?:api|private|access|secret)[_-]?key",
  "(?<!(?:page|next|continuation)[_-]?)token"
].join("|")

const secretName = new RegExp(`(?:${names})$`, "i")

/** A text may hold JSON of its own, a variable of a shell, or a header. */
const secretInText = new RegExp(
  String.raw`((?:${names})(?:":\s?|=)|authorization: \w+ )(?:"(?:[^"\\]|\\.){0,4096}"|'[^']{0,4096}'|[^\s"'&]+)`,
  "gi"
)

const maskField = (name: string, value: unknown): unknown => {
  const canBeSecret = value != null && typeof value !== "boolean"
  if (canBeSecret && secretName.test(name)) return mask
  return typeof value === "string" ? withoutUrlSecrets(value).replace(secretInText, `$1${mask}`) : value
}

export const stringifyMasked = (json: unknown): string => JSON.stringify(json, maskField)
