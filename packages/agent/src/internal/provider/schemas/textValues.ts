/**
 * Some models write each parameter as an XML element, and their server has to guess its type. If the schema mentions strings at all, llama.cpp delivers
 * `80` as "80" and `null` as "null". Only the top level is affected: the values inside are JSON.
 */
import { resolveLocalRef } from "@toolscope/core/internal/shared/pointer"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Predicate from "effect/Predicate"

type Json = { readonly [key: string]: unknown }

/** The schema, or its alternatives, without references. */
const listAlternatives = (
  schema: unknown,
  root: Json,
  visitedRefs: ReadonlyArray<string> = []
): ReadonlyArray<Json> => {
  if (!Predicate.isObject(schema)) return [{}]
  const { $ref, anyOf, oneOf = anyOf } = schema
  if (typeof $ref === "string")
    return visitedRefs.includes($ref) ? [] : listAlternatives(resolveLocalRef(root, $ref), root, [...visitedRefs, $ref])
  return Array.isArray(oneOf)
    ? oneOf.flatMap((alternative) => listAlternatives(alternative, root, visitedRefs))
    : [schema]
}

const jsonTypesOf = (value: unknown): ReadonlyArray<string> => {
  if (value === null) return ["null"]
  if (Array.isArray(value)) return ["array"]
  return Number.isInteger(value) ? ["integer", "number"] : [typeof value]
}

const allowsValue = (alternatives: ReadonlyArray<Json>, value: unknown): boolean =>
  alternatives.some(({ enum: values, type }) =>
    Array.isArray(values)
      ? values.includes(value)
      : type === undefined || jsonTypesOf(value).some((typeName) => [type].flat().includes(typeName))
  )

const parseOrKeepText = (text: string): unknown => {
  try {
    const value = ExactJson.parse(text)
    // "1e400" is no number, and long integers have rules of their own
    return typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value)) ? text : value
  } catch {
    return text
  }
}

/**
 * Reads a text as JSON where the offered schema allows that value and not the text. Where it allows both, only "null" is read, and only if no other
 * parameter shows that the server can tell the two apart.
 */
export const coerceTextParams = (params: unknown, offeredSchema: object | undefined): unknown => {
  const root = (offeredSchema ?? {}) as Json
  const { properties } = root
  if (!Predicate.isObject(params) || !Predicate.isObject(properties)) return params
  const entries = Object.entries(params).map(([key, value]) => ({
    key,
    value,
    alternatives: Object.hasOwn(properties, key) ? listAlternatives(properties[key], root) : []
  }))
  const hasType = (alternatives: ReadonlyArray<Json>, name: string) =>
    alternatives.some(({ type }) => [type].flat().includes(name))
  const serverDeliversNull = entries.some(
    ({ alternatives, value }) => value === null && hasType(alternatives, "string")
  )
  const coerceText = (text: string, alternatives: ReadonlyArray<Json>): unknown => {
    if (allowsValue(alternatives, text))
      return text === "null" && !serverDeliversNull && hasType(alternatives, "null") ? null : text
    const value = parseOrKeepText(text)
    return typeof value !== "string" && allowsValue(alternatives, value) ? value : text
  }
  return Object.fromEntries(
    entries.map(({ key, alternatives, value }) => [
      key,
      typeof value === "string" ? coerceText(value, alternatives) : value
    ])
  )
}
