/**
 * Some models write each parameter as an XML element, and their server has to guess its type. If the schema mentions strings at all, llama.cpp delivers
 * `80` as "80" and `null` as "null". Only the top level is affected: the values inside are JSON.
 */
import { ExactJson } from "@toolscope/core"
import * as Predicate from "effect/Predicate"
import { targetOf } from "./schemas.ts"

type Json = { readonly [key: string]: unknown }

/** The schema, or its alternatives, without references. */
const leavesOf = (schema: unknown, root: Json, seen: ReadonlyArray<string> = []): ReadonlyArray<Json> => {
  if (!Predicate.isObject(schema)) return [{}]
  const { $ref, anyOf, oneOf = anyOf } = schema
  if (typeof $ref === "string") return seen.includes($ref) ? [] : leavesOf(targetOf(root, $ref), root, [...seen, $ref])
  return Array.isArray(oneOf) ? oneOf.flatMap((one) => leavesOf(one, root, seen)) : [schema]
}

const typesOf = (value: unknown): ReadonlyArray<string> => {
  if (value === null) return ["null"]
  if (Array.isArray(value)) return ["array"]
  return Number.isInteger(value) ? ["integer", "number"] : [typeof value]
}

const allows = (leaves: ReadonlyArray<Json>, value: unknown): boolean =>
  leaves.some(({ enum: values, type }) =>
    Array.isArray(values)
      ? values.includes(value)
      : type === undefined || typesOf(value).some((one) => [type].flat().includes(one))
  )

const parsed = (text: string): unknown => {
  try {
    const value = ExactJson.parse(text)
    // "1e400" is no number, and long integers have rules of their own
    return typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value)) ? text : value
  } catch {
    return text
  }
}

/**
 * Reads a text as JSON where the `offered` schema allows that value and not the text. Where it allows both, only "null" is read, and only if no other
 * parameter shows that the server can tell the two apart.
 */
export const withValues = (params: unknown, offered: object | undefined): unknown => {
  const root = (offered ?? {}) as Json
  const { properties } = root
  if (!Predicate.isObject(params) || !Predicate.isObject(properties)) return params
  const entries = Object.entries(params).map(([key, value]) => ({
    key,
    value,
    leaves: Object.hasOwn(properties, key) ? leavesOf(properties[key], root) : []
  }))
  const hasType = (leaves: ReadonlyArray<Json>, name: string) => leaves.some(({ type }) => [type].flat().includes(name))
  const deliversNull = entries.some(({ leaves, value }) => value === null && hasType(leaves, "string"))
  const read = (text: string, leaves: ReadonlyArray<Json>): unknown => {
    if (allows(leaves, text)) return text === "null" && !deliversNull && hasType(leaves, "null") ? null : text
    const value = parsed(text)
    return typeof value !== "string" && allows(leaves, value) ? value : text
  }
  return Object.fromEntries(
    entries.map(({ key, leaves, value }) => [key, typeof value === "string" ? read(value, leaves) : value])
  )
}
