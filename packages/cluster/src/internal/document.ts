/**
 * A plan document with long integers, as JSON. Our API and the cluster's messages pass through `JSON.parse` and `JSON.stringify`, so such an integer
 * travels as text, and a list of JSON Pointers says where.
 */
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as JsonPointer from "effect/JsonPointer"
import type * as Schema from "effect/Schema"

export interface Packed {
  readonly document: Schema.Json
  readonly longIntegers?: ReadonlyArray<string>
}

const pointerOf = (path: ExactJson.Path): string =>
  path.map((key) => `/${JsonPointer.escapeToken(String(key))}`).join("")

export const pack = (exact: unknown): Packed => {
  const longIntegers: Array<string> = []
  const document = ExactJson.map(exact, (leaf, path) => {
    if (typeof leaf !== "bigint") return leaf
    if (Number.isSafeInteger(Number(leaf))) return Number(leaf)
    longIntegers.push(pointerOf(path()))
    return String(leaf)
  }) as Schema.Json
  return longIntegers.length === 0 ? { document } : { document, longIntegers }
}

export const unpack = ({
  document,
  longIntegers
}: {
  readonly document: unknown
  readonly longIntegers?: ReadonlyArray<string> | undefined
}): unknown => {
  if (longIntegers === undefined) return document
  const places = new Set(longIntegers)
  return ExactJson.map(document, (leaf, path) =>
    typeof leaf === "string" && /^-?\d{16,10000}$/.test(leaf) && places.has(pointerOf(path())) ? BigInt(leaf) : leaf
  )
}

/** Sessions under rules 1 stored their plans with rounded integers, and continue with those. */
export const rounded = (exact: unknown): unknown =>
  ExactJson.map(exact, (leaf) => (typeof leaf === "bigint" ? Number(leaf) : leaf))
