/**
 * Writes JSON without losing data. `JSON.stringify` drops functions, turns a Map into `{}`, and `NaN` into `null`.
 */

/** Thrown for a value that is not JSON. The message names the value and its place. */
export class NoJson extends Error {
  override readonly name = "NoJson"
}

const plain = (value: object): boolean => {
  if (Array.isArray(value)) return true
  return !(
    value instanceof Map ||
    value instanceof Set ||
    value instanceof WeakMap ||
    value instanceof WeakSet ||
    value instanceof RegExp ||
    value instanceof Promise ||
    value instanceof Error ||
    value instanceof ArrayBuffer ||
    ArrayBuffer.isView(value)
  )
}

/** Avoids `instanceof Response`, which would load all of `fetch`. */
const isServerError = (value: unknown): value is Response =>
  Object.prototype.toString.call(value) === "[object Response]" && (value as Response).status >= 500

const nameOf = (value: unknown): string => {
  if (typeof value === "number" || value === undefined) return String(value)
  if (typeof value === "object" && value !== null) return value.constructor.name
  return typeof value
}

/** Writes a value as JSON. Leaves out properties that are `undefined`. Throws {@link NoJson}, also if the value itself is `undefined`. */
export const stringify = (value: unknown): string => {
  // its JSON is `{}`, which would pass for a success
  if (isServerError(value)) throw new NoJson(`not JSON: it is a Response with the status ${value.status}`)
  const at = (key: string): string => (key === "" ? "it is" : `at ${JSON.stringify(key)} there is`)
  const check = function (this: unknown, key: string, item: unknown): unknown {
    const isNone =
      (typeof item === "number" && !Number.isFinite(item)) ||
      ["bigint", "function", "symbol"].includes(typeof item) ||
      (item === undefined && (key === "" || Array.isArray(this))) ||
      (typeof item === "object" && item !== null && !plain(item))
    if (isNone) throw new NoJson(`not JSON: ${at(key)} ${nameOf(item)}`)
    return item
  }
  try {
    return JSON.stringify(value, check)
  } catch (error) {
    if (error instanceof NoJson) throw error
    // a circular value, a `toJSON` that throws, or too many levels
    throw new NoJson(`not JSON: ${error instanceof Error ? error.message.split("\n")[0] : String(error)}`)
  }
}
