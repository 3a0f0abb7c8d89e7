/**
 * Reads and writes JSON without changing a digit of an integer. `JSON.parse` turns the id `4100200300400500601` into
 * `4100200300400500700`. Here, every integer beyond `Number.MAX_SAFE_INTEGER` is a bigint.
 *
 * This module needs neither `JSON.rawJSON` nor the source text of a reviver, which some runtimes lack.
 *
 * @since 0.1.0
 */

/**
 * JSON in which a long integer is a bigint.
 *
 * @since 0.1.0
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
 * @since 0.1.0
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
 * @since 0.1.0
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
  let copied = 0
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    const [literal] = match
    if (literal === '"') token.lastIndex = endOfString(text, match.index)
    else if (literal.length >= 16 && typeof numberOf(literal) === "bigint") {
      quoted += `${text.slice(copied, match.index)}"${literal}"`
      copied = token.lastIndex
    }
  }
  return copied === 0 ? undefined : quoted + text.slice(copied)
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
      const [value, twin] = [target[key], source[key]]
      if (typeof value === "number" && typeof twin === "string") target[key] = numberOf(twin)
      else if (typeof value === "object" && value !== null) pairs.push([value as Container, twin as Container])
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
 * @since 0.1.0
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
  const mark = `bigint${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}:`
  let marked = 0
  const text = JSON.stringify(
    value,
    function (this: Container, key, item: unknown) {
      const original = typeof item === "bigint" ? item : this[key]
      if (typeof original !== "bigint") return item
      marked++
      return `${mark}${original}`
    },
    indent
  )
  return marked === 0 ? text : text.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1")
}
