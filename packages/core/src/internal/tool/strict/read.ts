/**
 * Reads back what a model wrote in strict mode. There it has to write `null` for an optional property that it leaves
 * out.
 */
import { isRecord } from "../../data/json/json.ts"
import { type JsonSchema, structuralKeywords } from "./write.ts"

export type ResolveRef = (ref: string) => unknown

/** The schema itself and every schema that it refers to or offers as an alternative. */
export const listAlternatives = (
  schema: unknown,
  resolveRef: ResolveRef,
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

export const allowsNull = (schema: unknown, resolveRef: ResolveRef): boolean =>
  listAlternatives(schema, resolveRef).some(
    ({ const: constant, enum: values, type }) =>
      type === "null" ||
      constant === null ||
      (Array.isArray(type) && type.includes("null")) ||
      (Array.isArray(values) && values.includes(null))
  )

/** The alternatives that state a type or values themselves. */
export const listLeaves = (schema: unknown, resolveRef: ResolveRef): ReadonlyArray<JsonSchema> =>
  listAlternatives(schema, resolveRef).filter((leaf) => ["type", "enum", "const"].some((keyword) => keyword in leaf))

/** As `allowsNull`, but also true for a schema of any value, which has no strict form. */
const mayBeNull = (schema: unknown, resolveRef: ResolveRef): boolean =>
  allowsNull(schema, resolveRef) ||
  listAlternatives(schema, resolveRef).some((inner) => !structuralKeywords.some((keyword) => keyword in inner))

/**
 * Can the value belong to this alternative? Not if a property, such as the tag of a union, has a value that the
 * alternative excludes.
 */
const mayMatchAlternative = (value: JsonSchema, { properties }: JsonSchema, resolveRef: ResolveRef): boolean =>
  !isRecord(properties) ||
  Object.entries(properties).every(([key, schema]) => {
    const propertyValue = Object.hasOwn(value, key) ? value[key] : undefined
    if (propertyValue === undefined || propertyValue === null || typeof propertyValue === "object") return true
    const leaves = listLeaves(schema, resolveRef)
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

/** The schema of one item of a list or a tuple. */
const itemSchemaAt = ({ items, prefixItems }: JsonSchema, index: number): unknown =>
  Array.isArray(prefixItems) && index < prefixItems.length ? prefixItems[index] : items

/** The schemas that a record has for the value of this key. */
const listValueSchemas = (schema: JsonSchema, key: string): ReadonlyArray<unknown> => {
  const { additionalProperties, patternProperties, properties } = schema
  if (isRecord(properties) && Object.hasOwn(properties, key)) return []
  // A server may have written the patterns, so we run none of them, and take each as an alternative.
  return [additionalProperties, ...Object.values(isRecord(patternProperties) ? patternProperties : {})]
}

/**
 * Removes every `null` that stands for an absent property: one that the original `schemas` make optional and do not
 * allow to be `null`. Only a lossless reading looks into records and tuples.
 */
export const dropPlaceholderNulls = (
  value: unknown,
  schemas: ReadonlyArray<unknown>,
  resolveRef: ResolveRef,
  isLossless: boolean
): unknown => {
  // most parameters have no `null`, and reading the schemas costs far more than looking for one
  if (!mayHaveNull(value)) return value
  const alternatives = schemas.flatMap((schema) => listAlternatives(schema, resolveRef))
  if (alternatives.length === 0) return value
  if (Array.isArray(value))
    return value.map((item, index) => {
      const itemSchemas = alternatives.map((schema) => (isLossless ? itemSchemaAt(schema, index) : schema.items))
      return dropPlaceholderNulls(item, itemSchemas, resolveRef, isLossless)
    })
  if (!isRecord(value)) return value
  const isNullable = isLossless ? mayBeNull : allowsNull
  const matching = alternatives.filter((schema) => mayMatchAlternative(value, schema, resolveRef))
  const entries = Object.entries(value).flatMap(([key, nested]): Array<[string, unknown]> => {
    const declarations = matching.flatMap(({ properties, required }) =>
      isRecord(properties) && Object.hasOwn(properties, key)
        ? [{ schema: properties[key], isRequired: Array.isArray(required) && required.includes(key) }]
        : []
    )
    const nullMeansAbsent =
      declarations.length > 0 &&
      declarations.every(({ isRequired, schema }) => !isRequired && !isNullable(schema, resolveRef))
    if (nested === null && nullMeansAbsent) return []
    const nestedSchemas = [
      ...declarations.map(({ schema }) => schema),
      ...(isLossless ? matching.flatMap((schema) => listValueSchemas(schema, key)) : [])
    ]
    return [[key, dropPlaceholderNulls(nested, nestedSchemas, resolveRef, isLossless)]]
  })
  return Object.fromEntries(entries)
}
