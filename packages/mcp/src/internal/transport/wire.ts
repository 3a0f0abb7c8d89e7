/**
 * Keeps the digits of long integers on their way through the SDK, which uses `JSON.parse` and `JSON.stringify`.
 *
 * In a message that we have read, a long integer is a bigint if it belongs to a tool, and a number if it belongs to the protocol, because the SDK's
 * schemas want numbers there. Where the SDK parses or checks such a value itself, it passes as marked text.
 */
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { randomUUID } from "node:crypto"

/** Fields whose content belongs to tools. */
const foreign = new Set<unknown>(["arguments", "structuredContent", "_meta", "data", "inputSchema", "outputSchema"])

const prefix = `${randomUUID()}:`

const isMarked = (leaf: unknown): leaf is string => typeof leaf === "string" && leaf.startsWith(prefix)

const mapBigints = <A>(value: A, replace: (integer: bigint, path: () => ExactJson.Path) => unknown): A =>
  ExactJson.map(value, (leaf, path) => (typeof leaf === "bigint" ? replace(leaf, path) : leaf)) as A

/** Without this, a text is read as `JSON.parse` reads it. */
export const mayHaveLongInteger = (text: string): boolean => /\d{16}/.test(text)

/** Parses a message. In the answer to a form, a long integer becomes text, which the schema of the question reads. */
export const parse = (text: string): unknown => {
  if (!mayHaveLongInteger(text)) return JSON.parse(text)
  return mapBigints(ExactJson.parse(text), (integer, path) => {
    const keys = path()
    // the fields of a form may have any name
    const isAnswer = (i: number) => keys[i] === "content" && i === keys.length - 2
    const at = keys.findIndex((key, i) => foreign.has(key) || key === "requestedSchema" || isAnswer(i))
    if (foreign.has(keys[at])) return integer
    return keys[at] === "content" ? ExactJson.toJson(integer) : Number(integer)
  })
}

export const marked = <A>(value: A): A => mapBigints(value, (integer) => `${prefix}${integer}`)

export const unmarked = <A>(value: A): A =>
  ExactJson.map(value, (leaf) => (isMarked(leaf) ? BigInt(leaf.slice(prefix.length)) : leaf)) as A

/** For code that needs numbers, and passes none of them on. */
export const rounded = <A>(value: A): A => mapBigints(value, Number)

const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => object }

/** Returns a value of which `JSON.stringify` writes each bigint, marked or not, as a number. */
export const writable = <A>(value: A): A =>
  ExactJson.map(value, (leaf) => {
    if (typeof leaf === "bigint") return rawJSON(String(leaf))
    return isMarked(leaf) ? rawJSON(leaf.slice(prefix.length)) : leaf
  }) as A

const originals = new WeakMap<object, unknown>()

/** Rounds the long integers of a schema, because validators and providers want numbers. {@link exactOf} still finds them. */
export const roundedSchema = <A>(schema: A): A => {
  const plain = rounded(schema)
  if (plain !== schema && typeof plain === "object" && plain !== null) originals.set(plain, schema)
  return plain
}

export const exactOf = <A>(schema: A): A => (originals.get(schema as object) as A | undefined) ?? schema
