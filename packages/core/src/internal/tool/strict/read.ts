/**
 * Reads back what a model wrote in strict mode. There it has to write `null` for an optional property that it leaves
 * out.
 */
import { isRecord } from "../../data/json/json.ts"
import { type JsonSchema } from "./write.ts"

/** The schema itself and every schema that it refers to or offers as an alternative. */
const flatten = (schema: unknown, resolve: (ref: string) => unknown, seen = new Set<unknown>()): Array<JsonSchema> => {
  if (!isRecord(schema) || seen.has(schema)) return []
  seen.add(schema)
  const inner = [schema.anyOf, schema.oneOf, schema.allOf].flatMap((list) => (Array.isArray(list) ? list : []))
  return [
    schema,
    ...(typeof schema.$ref === "string" ? flatten(resolve(schema.$ref), resolve, seen) : []),
    ...inner.flatMap((part) => flatten(part, resolve, seen))
  ]
}

const takesNull = (schema: unknown, resolve: (ref: string) => unknown): boolean =>
  flatten(schema, resolve).some(
    ({ const: only, enum: values, type }) =>
      type === "null" ||
      only === null ||
      (Array.isArray(type) && type.includes("null")) ||
      (Array.isArray(values) && values.includes(null))
  )

/**
 * Can the value belong to this alternative? Not if a property, such as the tag of a union, has a value that the
 * alternative excludes.
 */
const mayBe = (value: JsonSchema, { properties }: JsonSchema, resolve: (ref: string) => unknown): boolean =>
  !isRecord(properties) ||
  Object.entries(properties).every(([key, schema]) => {
    const given = Object.hasOwn(value, key) ? value[key] : undefined
    if (given === undefined || given === null || typeof given === "object") return true
    const leaves = flatten(schema, resolve).filter((one) => ["type", "enum", "const"].some((keyword) => keyword in one))
    return (
      leaves.length === 0 ||
      leaves.some(({ const: only, enum: values }) =>
        Array.isArray(values) ? values.includes(given) : only === undefined || only === given
      )
    )
  })

/** Looks only at the top level: an object inside gets its own look. */
const mayHaveNull = (value: unknown): boolean =>
  typeof value === "object" && value !== null && Object.values(value).some((inner) => typeof inner === "object")

/**
 * Removes every `null` that stands for an absent property: one that the original `schemas` make optional and do not
 * allow to be `null`.
 */
export const withoutNulls = (
  value: unknown,
  schemas: ReadonlyArray<unknown>,
  resolve: (ref: string) => unknown
): unknown => {
  // most parameters have no `null`, and reading the schemas costs far more than looking for one
  if (!mayHaveNull(value)) return value
  const among = schemas.flatMap((schema) => flatten(schema, resolve))
  if (Array.isArray(value)) {
    const items = among.flatMap((schema) => (schema.items === undefined ? [] : [schema.items]))
    return items.length === 0 ? value : value.map((item) => withoutNulls(item, items, resolve))
  }
  if (!isRecord(value)) return value
  const fit = among.filter((schema) => mayBe(value, schema, resolve))
  const entries = Object.entries(value).flatMap(([key, inner]): Array<[string, unknown]> => {
    const of = fit.flatMap(({ properties, required }) =>
      isRecord(properties) && Object.hasOwn(properties, key)
        ? [{ schema: properties[key], isRequired: Array.isArray(required) && required.includes(key) }]
        : []
    )
    const stands = of.length > 0 && of.every(({ isRequired, schema }) => !isRequired && !takesNull(schema, resolve))
    if (inner === null && stands) return []
    return [
      [
        key,
        withoutNulls(
          inner,
          of.map(({ schema }) => schema),
          resolve
        )
      ]
    ]
  })
  return Object.fromEntries(entries)
}
