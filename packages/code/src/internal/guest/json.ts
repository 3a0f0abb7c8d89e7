/**
 * Data crosses the border of the sandbox as JSON text, and no digit changes on the way.
 */
import { Promise } from "./promise.ts"

type Source = { readonly source?: string } | undefined

const { parse, stringify } = JSON
const { isRawJSON, rawJSON } = JSON as unknown as {
  readonly isRawJSON: (value: unknown) => value is { readonly rawJSON: string }
  readonly rawJSON: (text: string) => unknown
}

const exactly = (_: string, value: unknown, context?: Source): unknown =>
  typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context!.source!)
    ? BigInt(context!.source!)
    : value

/** An integer that a number cannot hold becomes a bigint. Empty text is `undefined`. */
export const dataOf = (json: string): unknown =>
  json === "" ? undefined : /\d{16}/.test(json) ? parse(json, exactly) : parse(json)

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** Replaces the objects that JSON would write as `{}`. */
const collected = (value: unknown): unknown => {
  if (!isObject(value) || Array.isArray(value)) return value
  if (value instanceof Error || value instanceof RegExp) return String(value)
  if (value instanceof Map && ![...value.keys()].some(isObject))
    return Object.fromEntries(value as Map<string, unknown>)
  const isCollection = value instanceof Map || value instanceof Set || ArrayBuffer.isView(value) || "next" in value
  return isCollection && Symbol.iterator in value ? [...(value as Iterable<unknown>)] : value
}

/** Writes the parameters of a call. Throws for a value that JSON would change. */
export const strictJson = (params: unknown, tool: string): string =>
  stringify(params, function (this: Readonly<Record<string, unknown>>, key, value: unknown) {
    const refuse = (why: string): never => {
      throw new TypeError(`${tool}: ${key === "" ? "the argument" : `the parameter "${key}"`} ${why}`)
    }
    if (value === null && this[key] instanceof Date) return refuse("is an invalid date")
    if (typeof value === "bigint") return rawJSON(String(value))
    if (typeof value === "function" || typeof value === "symbol") return refuse(`is a ${typeof value}: pass data`)
    if (typeof value !== "number")
      return Promise.branchIn(value) === undefined ? collected(value) : refuse("is a promise: await it first")
    if (!Number.isFinite(value)) return refuse(`is ${value}: pass a finite number`)
    // all digits would claim a precision that the number does not have
    return Math.abs(value) > Number.MAX_SAFE_INTEGER ? rawJSON(value.toExponential()) : value
  })

const readable = (value: unknown): unknown => {
  const promise = Promise.branchIn(value)
  if (promise !== undefined) return promise.settled === undefined ? "[a promise]" : readable(promise.settled.value)
  if (typeof value === "number") return Number.isFinite(value) ? value : String(value)
  if (isRawJSON(value)) return readable(parse(value.rawJSON))
  return typeof value === "bigint" ? String(value) : collected(value)
}

/** The host's schemas and logs are recursive. */
const maxDepth = 200

/** Writes any value for a reader. Returns empty text for `undefined`. */
export const readableJson = (root: unknown): string => {
  const above: Array<{ readonly value: unknown; readonly shown: unknown }> = []
  const json = stringify(root, function (this: unknown, _, value: unknown) {
    const shown = readable(value)
    if (typeof shown !== "object" || shown === null) return shown
    while (above.length > 0 && above.at(-1)!.shown !== this) above.pop()
    if (above.some((one) => one.value === value)) return "[circular]"
    if (above.length >= maxDepth) return "[nested too deeply]"
    above.push({ value, shown })
    return shown
  }) as string | undefined
  return json ?? ""
}

/** Writes a value as `console.log` and error messages show it. */
export const textOf = (value: unknown): string => {
  const shown = readable(value)
  return isObject(shown) ? readableJson(value) : String(shown)
}
