/**
 * Reads and writes JSON without changing a digit of an integer. `JSON.parse` turns the id `4100200300400500601` into
 * `4100200300400500700`. Here, every integer beyond `Number.MAX_SAFE_INTEGER` is a bigint.
 *
 * This module needs neither `JSON.rawJSON` nor the source text of a reviver, which some runtimes lack.
 *
 * A number with an exponent or a fraction, such as `6.02e23`, is approximate, and is read as `JSON.parse` reads it. An
 * integer may have 10,000 digits.
 *
 * Such an integer reaches its tool exactly, or the call is refused before it starts. This holds for plan files, the server, the gateway, a model's calls, and
 * answers to questions. If you parse a plan yourself, use {@link parse}.
 *
 * | the parameter's schema | the tool gets |
 * | --- | --- |
 * | `Schema.BigInt`, `z.bigint()` | a bigint |
 * | `Schema.String`, `z.string()`, `Schema.Json` | the digits as text |
 * | `integer` or `number` of an MCP server | the same JSON number |
 * | `Schema.Number`, `z.number()` | a number, if converting it changes no digit, as with 10^18. Otherwise the call is refused |
 *
 * Reports, journals and the tool results for a model show a bigint as text, and a value that contains itself as `"[circular]"`. A long integer from an MCP
 * server reaches your code as text. The gateway passes it on to its host as the number that the server wrote. In the `success` schema of an HTTP tool,
 * declare such an id as `Schema.String` or `Schema.BigInt`.
 *
 * Some libraries round the numbers in a model's call before Toolscope sees them. Toolscope then refuses the call, and asks the model to write the number as
 * a string:
 *
 * | the call comes through | a long integer without quotes |
 * | --- | --- |
 * | the AI SDK | is refused, unless you wrap your model in the middleware `exactIntegers` |
 * | an agent | keeps its digits if the provider streams the text of calls, and is refused otherwise |
 * | OpenAI Agents | keeps its digits. With `tool`, the SDK itself refuses any number for a `z.string()` |
 * | LangGraph, ADK | is refused. With LangGraph, a round number such as 10^18 is accepted if the model's message still contains the original text of the call |
 *
 * @category For adapters
 * @since 0.2.0
 */
import { toJsonPointer } from "./internal/data/json/json.ts"

/**
 * JSON in which a long integer is a bigint.
 *
 * @since 0.2.0
 */
export type Value = null | boolean | number | bigint | string | ReadonlyArray<Value> | { readonly [key: string]: Value }

/** Converting an integer takes more than linear time, so one of millions of digits would block the process. */
const maxDigits = 10_000

/** The shortest integer that is not safe has 16 digits. */
const sixteenDigits = /\d{16}/

/**
 * Returns the value of one JSON number: a bigint if it is an integer beyond `Number.MAX_SAFE_INTEGER`, and otherwise a
 * number. A number with an exponent or with a fraction other than zero is approximate, and stays a number.
 *
 * Throws a `SyntaxError` if an integer has more than 10,000 digits.
 *
 * @example
 * ```ts
 * import { ExactJson } from "@toolscope/core"
 *
 * console.log(ExactJson.numberOf("4100200300400500601")) // => 4100200300400500601n
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const numberOf = (literal: string): number | bigint => {
  const number = Number(literal)
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER) return number
  const [, sign, digits] = /^(-?)(\d+)(?:\.0+)?$/.exec(literal) ?? []
  if (digits === undefined) return number
  if (digits.length > maxDigits) {
    throw new SyntaxError(`an integer may have ${maxDigits} digits, got ${digits.length}: write it as a string`)
  }
  return BigInt(`${sign}${digits}`)
}

/**
 * Like `JSON.parse`, but an integer beyond `Number.MAX_SAFE_INTEGER` becomes a bigint, as in {@link numberOf}. The
 * text may be nested to any depth.
 *
 * Throws the `SyntaxError` of `JSON.parse` or of {@link numberOf}.
 *
 * @example
 * ```ts
 * import { ExactJson } from "@toolscope/core"
 *
 * console.log(ExactJson.parse("[7, 4100200300400500601]")) // => [ 7, 4100200300400500601n ]
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const parse = (text: string): Value => {
  const rounded = JSON.parse(text) as Value
  const quoted = sixteenDigits.test(text) ? quoteLongIntegers(text) : undefined
  return quoted === undefined ? rounded : withBigints(rounded, JSON.parse(quoted))
}

/** Puts quotes around the long integers of valid JSON. Returns `undefined` if there are none. */
const quoteLongIntegers = (text: string): string | undefined => {
  const token = /"|-?\d[\d.eE+-]*/g
  let quoted = ""
  let copiedUpTo = 0
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    const [literal] = match
    if (literal === '"') token.lastIndex = endOfString(text, match.index)
    else if (literal.length >= 16 && typeof numberOf(literal) === "bigint") {
      quoted += `${text.slice(copiedUpTo, match.index)}"${literal}"`
      copiedUpTo = token.lastIndex
    }
  }
  return copiedUpTo === 0 ? undefined : quoted + text.slice(copiedUpTo)
}

/** A regular expression for a whole string would run out of stack on megabytes of escapes. */
const endOfString = (text: string, start: number): number => {
  for (let quote = text.indexOf('"', start + 1); ; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0
    while (text[quote - 1 - backslashes] === "\\") backslashes++
    if (backslashes % 2 === 0) return quote + 1
  }
}

type Container = Record<string, unknown>

/** The two values differ only at the long integers: `rounded` has a number there, and `quoted` has its digits. */
const withBigints = (rounded: Value, quoted: unknown): Value => {
  const root = { value: rounded }
  const pairs: Array<readonly [Container, Container]> = [[root, { value: quoted }]]
  for (let pair = pairs.pop(); pair !== undefined; pair = pairs.pop()) {
    const [target, source] = pair
    for (const key of Object.keys(target)) {
      const value = target[key]
      const quotedValue = source[key]
      if (typeof value === "number" && typeof quotedValue === "string") target[key] = numberOf(quotedValue)
      else if (typeof value === "object" && value !== null) pairs.push([value as Container, quotedValue as Container])
    }
  }
  return root.value
}

/**
 * Like `JSON.stringify`, but writes a bigint as a JSON number, with all its digits. `indent` is the number of spaces
 * per level; by default the text is one line.
 *
 * Throws a `TypeError` if the value contains itself.
 *
 * @example
 * ```ts
 * import { ExactJson } from "@toolscope/core"
 *
 * console.log(ExactJson.stringify({ id: 4100200300400500601n })) // => {"id":4100200300400500601}
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const stringify = (value: unknown, indent?: number): string => {
  // some programs give bigints a `toJSON`, which would write them as strings
  if ("toJSON" in BigInt.prototype) return stringifyBigints(value, indent)
  try {
    return JSON.stringify(value, undefined, indent)
  } catch (error) {
    if (error instanceof TypeError) return stringifyBigints(value, indent)
    throw error
  }
}

/** Writes each bigint as a marked string, and then removes the quotes. No text can foresee the random mark. */
const stringifyBigints = (value: unknown, indent: number | undefined): string => {
  const marker = `bigint${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}:`
  let bigintCount = 0
  const text = JSON.stringify(
    value,
    function (this: Container, key, item: unknown) {
      const original = typeof item === "bigint" ? item : this[key]
      if (typeof original !== "bigint") return item
      bigintCount++
      return `${marker}${original}`
    },
    indent
  )
  return bigintCount === 0 ? text : text.replace(new RegExp(`"${marker}(-?\\d+)"`, "g"), "$1")
}

/**
 * The keys that lead to a part of a value.
 *
 * @since 0.2.0
 */
export type Path = ReadonlyArray<string | number>

/** A container that `map` is walking through. `copy` is made at the first change. */
interface Level {
  readonly original: Container
  /** `undefined` for an array. */
  readonly keys: ReadonlyArray<string> | undefined
  readonly size: number
  nextIndex: number
  copy: Container | undefined
}

const isContainer = (u: unknown): u is Container => {
  if (typeof u !== "object" || u === null) return false
  const prototype: unknown = Object.getPrototypeOf(u)
  return Array.isArray(u) || prototype === Object.prototype || prototype === null
}

const levelOf = (original: Container): Level => {
  const keys = Array.isArray(original) ? undefined : Object.keys(original)
  return { original, keys, size: keys?.length ?? (original["length"] as number), nextIndex: 0, copy: undefined }
}

const currentKeyOf = ({ keys, nextIndex }: Level): string | number => keys?.[nextIndex] ?? nextIndex

/**
 * Replaces the leaves of a value: all its parts except arrays and plain objects. Copies only what contains a changed
 * leaf, so the result is the same object if nothing changes. The value may be nested to any depth, and a part that
 * contains itself counts as a leaf. Call `path` before `replace` returns.
 *
 * @example
 * ```ts
 * import { ExactJson } from "@toolscope/core"
 *
 * console.log(ExactJson.map({ ids: [7n] }, (_leaf, path) => path().join("."))) // => { ids: [ 'ids.0' ] }
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const map = (value: unknown, replace: (leaf: unknown, path: () => Path) => unknown): unknown => {
  if (!isContainer(value)) return replace(value, () => [])
  const levels = [levelOf(value)]
  // The open containers, by which we detect a cycle. Made on demand, because most values are flat.
  let ancestors: Set<unknown> | undefined
  const path = () => levels.map(currentKeyOf)
  const storeAndAdvance = (level: Level, before: unknown, after: unknown) => {
    if (!Object.is(before, after)) {
      const { original } = level
      level.copy ??= (Array.isArray(original) ? original.slice() : { ...original }) as Container
      level.copy[currentKeyOf(level)] = after
    }
    level.nextIndex++
  }
  for (;;) {
    const level = levels.at(-1)!
    if (level.nextIndex < level.size) {
      const child = level.original[currentKeyOf(level)]
      if (isContainer(child) && !(ancestors ??= new Set([value])).has(child)) {
        ancestors.add(child)
        levels.push(levelOf(child))
      } else storeAndAdvance(level, child, replace(child, path))
      continue
    }
    const { copy, original } = levels.pop()!
    ancestors?.delete(original)
    if (levels.length === 0) return copy ?? original
    storeAndAdvance(levels.at(-1)!, original, copy ?? original)
  }
}

/**
 * Replaces each bigint by its digits as text, so that `JSON.stringify` and `Schema.Json` accept the value. A bigint that
 * a number holds and prints exactly, such as 10^18, becomes that number.
 *
 * @example
 * ```ts
 * import { ExactJson } from "@toolscope/core"
 *
 * console.log(ExactJson.toJson([7n, 4100200300400500601n])) // => [ 7, '4100200300400500601' ]
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const toJson = (value: unknown): unknown =>
  map(value, (leaf) => {
    if (typeof leaf !== "bigint") return leaf
    const number = Number(leaf)
    return String(number) === String(leaf) && BigInt(number) === leaf ? number : String(leaf)
  })

/**
 * Returns the number that is written with the same digits as this integer, or `undefined` if there is none.
 *
 * @example
 * ```ts
 * import { ExactJson } from "@toolscope/core"
 *
 * console.log(ExactJson.toNumber(5972000000000000000000000n)) // => 5.972e+24
 * console.log(ExactJson.toNumber(4100200300400500601n)) // => undefined
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const toNumber = (integer: bigint): number | undefined => {
  const number = Number(integer)
  const [digits = "", exponent] = Math.abs(number).toExponential().replace(".", "").split("e+")
  return digits.padEnd(Number(exponent) + 1, "0") === String(integer).replace("-", "") ? number : undefined
}

/**
 * Finds the numbers that `JSON.parse` may have rounded, and returns their JSON Pointers. Use this if other code has
 * parsed a text that you cannot get. Every number beyond `Number.MAX_SAFE_INTEGER` counts, except a quantity such as
 * `6.02214076e23`: one of at least 10^21, with at most ten significant digits.
 *
 * @example
 * ```ts
 * import { ExactJson } from "@toolscope/core"
 *
 * console.log(ExactJson.roundedIn(JSON.parse(`{ "id": 4100200300400500601, "kg": 5.972e24 }`))) // => [ '/id' ]
 * ```
 *
 * @category For adapters
 * @since 0.2.0
 */
export const roundedIn = (value: unknown): ReadonlyArray<string> => {
  const pointers: Array<string> = []
  map(value, (leaf, path) => {
    const isUnsafe = typeof leaf === "number" && Number.isInteger(leaf) && !Number.isSafeInteger(leaf)
    if (isUnsafe && (Math.abs(leaf) < 1e21 || Number(leaf.toPrecision(10)) !== leaf))
      pointers.push(toJsonPointer(path()))
    return leaf
  })
  return pointers
}
