/**
 * Reads back what a model wrote in strict mode. There it has to write `null` for an optional property that it leaves
 * out.
 */
import { isRecord } from "../../data/json/json.ts"
import { type JsonSchema } from "./write.ts"

/** The schema itself and every schema that it refers to or offers as an alternative. */
const listAlternatives = (
  schema: unknown,
  resolveRef: (ref: string) => unknown,
  seen = new Set<unknown>()
): Array<JsonSchema> => {
  if (!isRecord(schema) || seen.has(schema)) return []
  seen.add(schema)
  const nested = [schema.anyOf, schema.oneOf, schema.allOf].flatMap((list) => (Array.isArray(list) ? list : []))
  return [
    schema,
    ...(typeof schema.$ref === "string" ? listAlternatives(resolveRef(schema.$ref), resolveRef, seen) : []),
    ...nested.flatMap((part) => listAlternatives(part, resolveRef, seen))
  ]
}

const allowsNull = (schema: unknown, resolveRef: (ref: string) => unknown): boolean =>
  listAlternatives(schema, resolveRef).some(
    ({ const: constant, enum: values, type }) =>
      type === "null" ||
      constant === null ||
      (Array.isArray(type) && type.includes("null")) ||
      (Array.isArray(values) && values.includes(null))
  )

/**
 * Can the value belong to this alternative? Not if a property, such as the tag of a union, has a value that the
 * alternative excludes.
 */
const mayMatchAlternative = (
  value: JsonSchema,
  { properties }: JsonSchema,
  resolveRef: (ref: string) => unknown
): boolean =>
  !isRecord(properties) ||
  Object.entries(properties).every(([key, schema]) => {
    const propertyValue = Object.hasOwn(value, key) ? value[key] : undefined
    if (propertyValue === undefined || propertyValue === null || typeof propertyValue === "object") return true
    const leaves = listAlternatives(schema, resolveRef).filter((leaf) =>
      ["type", "enum", "const"].some((keyword) => keyword in leaf)
    )
    return (
      leaves.length === 0 ||
      leaves.some(({ const: constant, enum: values }) =>
        Array.isArray(values) ? values.includes(propertyValue) : constant === undefined || constant === propertyValue
      )
    )
  })

/** Whether a value directly contains `null`, or an object that might. */
const mayHaveNull = (value: unknown): boolean =>
  typeof value === "object" && value !== null && Object.values(value).some((nested) => typeof nested === "object")

/**
 * Removes every `null` that stands for an absent property: one that the original `schemas` make optional and do not
 * allow to be `null`.
 */
export const dropPlaceholderNulls = (
  value: unknown,
  schemas: ReadonlyArray<unknown>,
  resolveRef: (ref: string) => unknown
): unknown => {
  // most parameters have no `null`, and reading the schemas costs far more than looking for one
  if (!mayHaveNull(value)) return value
  const alternatives = schemas.flatMap((schema) => listAlternatives(schema, resolveRef))
  if (Array.isArray(value)) {
    const itemSchemas = alternatives.flatMap((schema) => (schema.items === undefined ? [] : [schema.items]))
    return itemSchemas.length === 0 ? value : value.map((item) => dropPlaceholderNulls(item, itemSchemas, resolveRef))
  }
  if (!isRecord(value)) return value
  const matching = alternatives.filter((schema) => mayMatchAlternative(value, schema, resolveRef))
  const entries = Object.entries(value).flatMap(([key, nested]): Array<[string, unknown]> => {
    const declarations = matching.flatMap(({ properties, required }) =>
      isRecord(properties) && Object.hasOwn(properties, key)
        ? [{ schema: properties[key], isRequired: Array.isArray(required) && required.includes(key) }]
        : []
    )
    const nullMeansAbsent =
      declarations.length > 0 &&
      declarations.every(({ isRequired, schema }) => !isRequired && !allowsNull(schema, resolveRef))
    if (nested === null && nullMeansAbsent) return []
    return [
      [
        key,
        dropPlaceholderNulls(
          nested,
          declarations.map(({ schema }) => schema),
          resolveRef
        )
      ]
    ]
  })
  return Object.fromEntries(entries)
}
