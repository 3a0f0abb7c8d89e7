/**
 * Reads and writes JSON without changing a digit of an integer. `JSON.parse` turns the id `4100200300400500601` into
 * `4100200300400500700`. Here, every integer beyond `Number.MAX_SAFE_INTEGER` is a bigint.
 *
 * A number with an exponent or a fraction, such as `6.02e23`, is approximate, and is read as `JSON.parse` reads it. An
 * integer may have 10,000 digits.
 */
import { toJsonPointer } from "./json.ts"
import * as longIntegers from "./longIntegers.ts"

/**
 * JSON in which a long integer is a bigint.
 */
export type Value = null | boolean | number | bigint | string | ReadonlyArray<Value> | { readonly [key: string]: Value }

/** The shortest integer that is not safe has 16 digits. */
const sixteenDigits = /\d{16}/

/**
 * Returns the value of one JSON number: a bigint if it is an integer beyond `Number.MAX_SAFE_INTEGER`, and otherwise a
 * number. A number with an exponent or with a fraction other than zero is approximate, and stays a number.
 *
 * Throws a `SyntaxError` if an integer has more than 10,000 digits.
 */
export const numberOf: (literal: string) => number | bigint = longIntegers.numberOf

/**
 * Like `JSON.parse`, but an integer beyond `Number.MAX_SAFE_INTEGER` becomes a bigint, as in {@link numberOf}. The
 * text may be nested to any depth.
 *
 * Throws the `SyntaxError` of `JSON.parse` or of {@link numberOf}.
 */
export const parse = (text: string): Value => {
  const rounded = JSON.parse(text) as Value
  const quoted = sixteenDigits.test(text) ? quoteLongIntegers(text) : undefined
  return quoted === undefined ? rounded : longIntegers.withBigints(rounded, JSON.parse(quoted))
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

/**
 * Like `JSON.stringify`, but writes a bigint as a JSON number, with all its digits. `indent` is the number of spaces
 * per level; by default the text is one line.
 *
 * Throws a `TypeError` if the value contains itself.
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

/** TypeScript does not declare this function yet. */
type JsonWithRaw = JSON & { readonly rawJSON: (text: string) => object }

const stringifyBigints = (value: unknown, indent: number | undefined): string =>
  JSON.stringify(
    value,
    function (this: Container, key, item: unknown) {
      const original = typeof item === "bigint" ? item : this[key]
      return typeof original === "bigint" ? (JSON as JsonWithRaw).rawJSON(String(original)) : item
    },
    indent
  )

/**
 * The keys that lead to a part of a value.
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
 * contains itself counts as a leaf. Call `path` before `replace` returns. `replaceObject` gets each plain object
 * after its parts.
 */
export const map = (
  value: unknown,
  replace: (leaf: unknown, path: () => Path) => unknown,
  replaceObject?: (object: object) => object
): unknown => {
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
    const mapped = copy ?? original
    const result = replaceObject === undefined || Array.isArray(mapped) ? mapped : replaceObject(mapped)
    if (levels.length === 0) return result
    storeAndAdvance(levels.at(-1)!, original, result)
  }
}

/**
 * Replaces each bigint by its digits as text, so that `JSON.stringify` and `Schema.Json` accept the value. A bigint that
 * a number holds and prints exactly, such as 10^18, becomes that number.
 */
export const toJson = (value: unknown): unknown =>
  map(value, (leaf) => {
    if (typeof leaf !== "bigint") return leaf
    const number = Number(leaf)
    return String(number) === String(leaf) && BigInt(number) === leaf ? number : String(leaf)
  })

/**
 * Returns the number that is written with the same digits as this integer, or `undefined` if there is none.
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
