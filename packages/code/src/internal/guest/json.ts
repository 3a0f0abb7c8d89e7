/**
 * Data crosses the border of the sandbox as JSON text, and no digit changes on the way.
 */
import { Promise } from "./promise.ts"

type Source = { readonly source?: string } | undefined

const { parse, stringify } = JSON
const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => unknown }

const exactly = (_: string, value: unknown, context?: Source): unknown =>
  typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context!.source!)
    ? BigInt(context!.source!)
    : value

/** An integer that a number cannot hold becomes a bigint. Empty text is `undefined`. */
export const dataOf = (json: string): unknown =>
  json === "" ? undefined : /\d{16}/.test(json) ? parse(json, exactly) : parse(json)

const collected = (value: unknown): unknown =>
  value instanceof Map ? Object.fromEntries(value as Map<string, unknown>) : value instanceof Set ? [...value] : value

/** Writes the parameters of a call. Throws for a value that JSON would change. */
export const strictJson = (params: unknown, tool: string): string =>
  stringify(params, (key, value: unknown) => {
    const refuse = (why: string): never => {
      throw new TypeError(`${tool}: ${key === "" ? "the argument" : `the parameter "${key}"`} ${why}`)
    }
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
  return typeof value === "bigint" || value instanceof Error ? String(value) : collected(value)
}

/** Writes any value for a reader. Returns empty text for `undefined`. */
export const readableJson = (root: unknown): string => {
  const above: Array<{ readonly value: unknown; readonly shown: unknown }> = []
  const json = stringify(root, function (this: unknown, _, value: unknown) {
    const shown = readable(value)
    if (typeof shown !== "object" || shown === null) return shown
    while (above.length > 0 && above.at(-1)!.shown !== this) above.pop()
    if (above.some((one) => one.value === value)) return "[circular]"
    above.push({ value, shown })
    return shown
  }) as string | undefined
  return json ?? ""
}

/** Writes a value as `console.log` and error messages show it. */
export const textOf = (value: unknown): string => {
  const shown = readable(value)
  return typeof shown === "object" ? readableJson(value) : String(shown as string)
}
