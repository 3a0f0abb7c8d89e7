/**
 * Knows the *masks* of this process: the texts that stand for a secret in a tool's result, such as `[redacted env.TOKEN]`.
 * A tool registers its masks when it is set up, and not when it shows one, because a model may have read it before a restart.
 */

const masksKey = "~@toolscope/core/masks"
const globals = globalThis as { [masksKey]?: Set<string> }

/** Every copy of the package shares them. */
export const registerMask = (mask: string): void => void (globals[masksKey] ??= new Set()).add(mask)

const redacted = '<redacted(?::[^"<>]*)?>'

/** Inside a sentence, that word is too common to stand for a secret. */
const redactedValue = new RegExp(String.raw`(?<!\\)"(${redacted})"`, "g")

/** A value, or one in a JSON text that a tool has returned as a string. */
const shownRedacted = new RegExp(String.raw`(?:"|:\s*\\+")(${redacted})\\*"`, "g")

/** A setting in the text of a file, such as `KEY=<redacted>` or `"key": "<redacted>"`. */
const assignedRedacted = new RegExp(String.raw`[:=] *(?:\\*"|')?(${redacted})`, "g")

const listMatches = (json: string, pattern: RegExp): ReadonlyArray<string> =>
  Array.from(json.matchAll(pattern), ([, mask]) => mask!)

/** The registered masks that a JSON text contains. */
export const listRegisteredMasksIn = (json: string): ReadonlyArray<string> =>
  [...(globals[masksKey] ?? [])].filter((mask) => json.includes(JSON.stringify(mask).slice(1, -1)))

/** The masks of a `Redacted` that are whole values of a JSON text. */
export const listRedactedValuesIn = (json: string): ReadonlyArray<string> => listMatches(json, redactedValue)

/** The masks of a `Redacted` that the JSON text of a prompt shows in place of a value. */
export const listShownRedactedIn = (json: string): ReadonlyArray<string> => listMatches(json, shownRedacted)

/** The masks of a `Redacted` that these parameters would write as a value, or as a setting inside a text. */
export const listWrittenRedactedIn = (json: string): ReadonlyArray<string> => [
  ...listRedactedValuesIn(json),
  ...listMatches(json, assignedRedacted)
]
