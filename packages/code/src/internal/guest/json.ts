/**
 * Data crosses the border of the sandbox as JSON text, and no digit changes on the way.
 */
import { Promise } from "./promise.ts"

type Source = { readonly source?: string } | undefined

const { parse, stringify: plainly } = JSON

let writing = 0

/** Whether we are writing a value ourselves, and so will see a promise inside it. */
export const isWriting = (): boolean => writing > 0

const stringify: (value: unknown, replacer: (this: any, key: string, value: unknown) => unknown) => string = (
  ...args
) => {
  writing++
  try {
    return plainly(...args)
  } finally {
    writing--
  }
}

const { isRawJSON, rawJSON } = JSON as unknown as {
  readonly isRawJSON: (value: unknown) => value is { readonly rawJSON: string }
  readonly rawJSON: (text: string) => unknown
}

const exactly = (_: string, value: unknown, context?: Source): unknown =>
  typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context!.source!)
    ? BigInt(context!.source!)
    : value

/** An integer that a number cannot hold becomes a bigint. Empty text is `undefined`. */
export const dataOf = (json: string): unknown => {
  if (json.startsWith("#")) return withBytes(dataOf(json.slice(1)) as WithBytes)
  return json === "" ? undefined : /\d{16}/.test(json) ? parse(json, exactly) : parse(json)
}

type WithBytes = [value: unknown, found: ReadonlyArray<readonly [path: ReadonlyArray<string>, base64: string]>]

const withBytes = (sent: WithBytes): unknown => {
  for (const [path, base64] of sent[1]) {
    const keys = ["0", ...path]
    const holder = keys.slice(0, -1).reduce<object>((at, key) => Reflect.get(at, key) as object, sent)
    Reflect.set(
      holder,
      keys.at(-1)!,
      (Uint8Array as unknown as { fromBase64: (text: string) => unknown }).fromBase64(base64)
    )
  }
  return sent[0]
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** Replaces the objects that JSON would write as `{}`. */
const collected = (value: unknown): unknown => {
  if (!isObject(value) || Array.isArray(value)) return value
  if (value instanceof ArrayBuffer) return [...new Uint8Array(value)]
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
