/**
 * Reads from a JSON Schema whether a position in the input may hold text or a number. A schema that we do not understand
 * allows both, because the framework checks the input anyway.
 */
import { type ExactJson } from "@toolscope/promise/internal/shared/adapters"
import { resolveLocalRef } from "@toolscope/promise/internal/shared/data"

export interface AcceptedForms {
  readonly text: boolean
  readonly number: boolean
}

const textOrNumber: AcceptedForms = { text: true, number: true }
const nothingAccepted: AcceptedForms = { text: false, number: false }

export const acceptedFormsAt = (root: unknown, path: ExactJson.Path): AcceptedForms => {
  /**
   * `depth` is an index into `path`. `seen` are the schemas at this depth that led to this one, and detect a cycle of
   * references.
   */
  const readAccepted = (schema: any, depth: number, seen: ReadonlyArray<unknown>): AcceptedForms => {
    if (schema === false) return nothingAccepted
    if (typeof schema !== "object" || schema === null || seen.includes(schema)) return textOrNumber
    const readAtSameDepth = (subschema: unknown) => readAccepted(subschema, depth, [...seen, schema])
    const key = path[depth]
    const constraints = [
      key === undefined ? acceptedByLeaf(schema) : readAccepted(childSchemaOf(schema, key), depth + 1, []),
      readAtSameDepth(typeof schema.$ref === "string" ? resolveLocalRef(root, schema.$ref) : undefined),
      ...toArray(schema.allOf).map(readAtSameDepth),
      ...[schema.anyOf, schema.oneOf].filter(Array.isArray).map((members) => union(members.map(readAtSameDepth)))
    ]
    return { text: constraints.every(({ text }) => text), number: constraints.every(({ number }) => number) }
  }
  return readAccepted(root, 0, [])
}

const union = (members: ReadonlyArray<AcceptedForms>): AcceptedForms => ({
  text: members.some(({ text }) => text),
  number: members.some(({ number }) => number)
})

const toArray = (u: unknown): ReadonlyArray<unknown> => (u === undefined ? [] : Array.isArray(u) ? u : [u])

/** Gemini writes types in capitals. */
const allowsType = (schema: any, type: string): boolean =>
  schema.type === undefined || toArray(schema.type).some((declaredType) => String(declaredType).toLowerCase() === type)

/** `int64` is how a bigint appears in a JSON Schema, and text is the only way to fill one. */
const acceptedByLeaf = (schema: any): AcceptedForms => ({
  text: allowsType(schema, "string") || schema.format === "int64",
  number: allowsType(schema, "number") || allowsType(schema, "integer")
})

/** The schema of an item or a property. As in JSON Schema, `false` allows nothing, and `true` anything. */
const childSchemaOf = (schema: any, key: string | number): unknown => {
  if (typeof key === "number") {
    if (!allowsType(schema, "array")) return false
    return Array.isArray(schema.items) ? schema.items[key] : (schema.prefixItems?.[key] ?? schema.items)
  }
  if (!allowsType(schema, "object")) return false
  if (Object.hasOwn(schema.properties ?? {}, key)) return schema.properties[key]
  return schema.patternProperties === undefined ? schema.additionalProperties : true
}
