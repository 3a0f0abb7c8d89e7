/** Turns inputs and results into JSON. None of these functions throws, because that would fail a whole turn. */
import { withoutClient } from "@toolscope/promise/internal/shared/clients"

const maxCopyDepth = 16

/** Copies a value that is JSON already, several times faster than writing and parsing it. Returns `undefined` for any other value, and for a deep one. */
const copyPlainJson = (u: unknown, depth = 0): unknown => {
  if (u === null || typeof u === "string" || typeof u === "boolean") return u
  // adding zero turns -0 into 0, as JSON does
  if (typeof u === "number") return Number.isFinite(u) ? u + 0 : undefined
  if (typeof u !== "object" || depth > maxCopyDepth || "toJSON" in u) return undefined
  if (Array.isArray(u)) {
    const items: Array<unknown> = []
    for (let i = 0; i < u.length; i++) {
      const item = copyPlainJson(u[i], depth + 1)
      if (item === undefined) return undefined
      items.push(item)
    }
    return items
  }
  if (Object.getPrototypeOf(u) !== Object.prototype) return undefined
  const copy: Record<string, unknown> = {}
  for (const key of Object.keys(u)) {
    // a key such as `__proto__` cannot be assigned
    const field = key in copy ? undefined : copyPlainJson((u as Record<string, unknown>)[key], depth + 1)
    if (field === undefined) return undefined
    copy[key] = field
  }
  return copy
}

/**
 * The parameters as JSON, for journals, budgets and undos. The tool itself gets the original input.
 */
export const jsonOf = (input: unknown): unknown => {
  try {
    return copyPlainJson(input) ?? JSON.parse(JSON.stringify(input ?? {}, replacer))
  } catch {
    return {}
  }
}

const replacer = (_: string, u: unknown): unknown =>
  typeof u === "bigint" ? String(u) : u instanceof Set || u instanceof Map ? [...u] : u

/**
 * Whether `JSON.stringify` accepts the value.
 */
export const hasJson = (value: unknown): boolean => {
  try {
    JSON.stringify(value)
    return true
  } catch {
    return false
  }
}

/**
 * A result as the model reads it. As in a report, a bigint becomes its digits, and a part that contains itself `"[circular]"`.
 */
export const resultJson = (value: unknown): unknown => {
  const ancestors: Array<unknown> = []
  function replace(this: unknown, key: string, json: unknown): unknown {
    // `json` is the result of `toJSON`, which for the error of an HTTP client includes its request. So look at the
    // original, and use the version without the client if there is one.
    const original = (this as Record<string, unknown>)[key]
    const sanitized = withoutClient(original)
    const u = Object.is(sanitized, original) ? json : sanitized
    if (typeof u === "bigint") return String(u)
    if (typeof u !== "object" || u === null) return u
    // `this` is the parent of the value. Pop the stack back to it, so that it holds exactly the value's ancestors.
    ancestors.length = ancestors.lastIndexOf(this) + 1
    if (ancestors.includes(u)) return "[circular]"
    ancestors.push(u)
    return u
  }
  try {
    // a value without JSON, such as a function, becomes `null` in an array
    return copyPlainJson(value) ?? (JSON.parse(JSON.stringify([value], replace)) as ReadonlyArray<unknown>)[0]
  } catch (error) {
    return notShown(error)
  }
}

/**
 * The text for the model in place of a value that cannot be written.
 */
export const notShown = (error: unknown): string =>
  `The call succeeded, so do not repeat it. Its value cannot be shown: ${error instanceof Error ? error.message : "it is not JSON"}`
