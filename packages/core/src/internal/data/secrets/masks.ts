/**
 * Knows the *masks* of this process: the texts that stand for a secret in a tool's result, such as `[redacted env.TOKEN]`.
 * A tool registers its masks when it is set up, and not when it shows one, because a model may have read it before a restart.
 */

const masksKey = "~@toolscope/core/masks"
const globals = globalThis as { [masksKey]?: Set<string> }

/** Every copy of the package shares them. */
export const registerMask = (mask: string): void => void (globals[masksKey] ??= new Set()).add(mask)

/** Matches a `Redacted` that is a whole value. Inside a text, that word is too common to stand for a secret. */
const redactedValue = /"<redacted(?::[^"<>]*)?>"/g

/** The registered masks that a JSON text contains. */
export const listRegisteredMasksIn = (json: string): ReadonlyArray<string> =>
  [...(globals[masksKey] ?? [])].filter((mask) => json.includes(JSON.stringify(mask).slice(1, -1)))

/** The values of a JSON text that are the mask of a `Redacted`, each with its quotes. */
export const listRedactedValuesIn = (json: string): ReadonlyArray<string> => json.match(redactedValue) ?? []
