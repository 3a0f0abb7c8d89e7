/**
 * Reads from a JSON Schema whether a place of the input may hold text or a number. What it does not understand allows both: the framework checks the input.
 */
import type { ExactJson } from "@toolscope/promise"
import { parseUriFragment, unescapeToken } from "effect/JsonPointer"

export interface Accepted {
  readonly text: boolean
  readonly number: boolean
}

const both: Accepted = { text: true, number: true }
const neither: Accepted = { text: false, number: false }

export const acceptedAt = (root: unknown, path: ExactJson.Path): Accepted => {
  /** `seen` are the schemas at this place that refer to this one. */
  const read = (schema: any, depth: number, seen: ReadonlyArray<unknown>): Accepted => {
    if (schema === false) return neither
    if (typeof schema !== "object" || schema === null || seen.includes(schema)) return both
    const here = (part: unknown) => read(part, depth, [...seen, schema])
    const key = path[depth]
    const all = [
      key === undefined ? ofLeaf(schema) : read(partOf(schema, key), depth + 1, []),
      here(targetOf(root, schema.$ref)),
      ...listOf(schema.allOf).map(here),
      ...[schema.anyOf, schema.oneOf].filter(Array.isArray).map((members) => union(members.map(here)))
    ]
    return { text: all.every(({ text }) => text), number: all.every(({ number }) => number) }
  }
  return read(root, 0, [])
}

const union = (members: ReadonlyArray<Accepted>): Accepted => ({
  text: members.some(({ text }) => text),
  number: members.some(({ number }) => number)
})

const listOf = (u: unknown): ReadonlyArray<unknown> => (u === undefined ? [] : Array.isArray(u) ? u : [u])

/** Gemini writes types in capitals. */
const allows = (schema: any, type: string): boolean =>
  schema.type === undefined || listOf(schema.type).some((each) => String(each).toLowerCase() === type)

/** `int64` is how a bigint appears in a JSON Schema, and text is the only way to fill one. */
const ofLeaf = (schema: any): Accepted => ({
  text: allows(schema, "string") || schema.format === "int64",
  number: allows(schema, "number") || allows(schema, "integer")
})

const partOf = (schema: any, key: string | number): unknown => {
  if (typeof key === "number") {
    if (!allows(schema, "array")) return false
    return Array.isArray(schema.items) ? schema.items[key] : (schema.prefixItems?.[key] ?? schema.items)
  }
  if (!allows(schema, "object")) return false
  if (Object.hasOwn(schema.properties ?? {}, key)) return schema.properties[key]
  return schema.patternProperties === undefined ? schema.additionalProperties : true
}

const targetOf = (root: unknown, ref: unknown): unknown => {
  if (typeof ref !== "string" || !/^#(\/|$)/.test(ref)) return undefined
  // many generators do not escape names such as `Page<Order>`
  const path = parseUriFragment(ref) ?? ref.split("/").slice(1).map(unescapeToken)
  return path.reduce<any>((at, key) => at?.[key], root)
}
