/**
 * Checks the parameters of a `once` identity against a plain JSON Schema. A framework only shows such a schema to the
 * model, so the pattern for which `looseIdentity.ts` has asked would keep nothing from getting a second claim. Pure.
 */
import type { Acting } from "../../Contract.ts"
import { describeValueBriefly, isRecord } from "../data/json/json.ts"
import { compilePattern, listAlternatives } from "./looseIdentity.ts"
import type { JsonSchema } from "./parametersSchema.ts"

const hasType = (value: unknown, type: unknown): boolean => {
  // Gemini writes its types in capitals
  const name = String(type).toLowerCase()
  if (name === "integer") return Number.isInteger(value) || typeof value === "bigint"
  if (value === null) return name === "null"
  return name === (Array.isArray(value) ? "array" : typeof value)
}

const offersAlternatives = (schema: JsonSchema): boolean =>
  ["$ref", "anyOf", "oneOf"].some((keyword) => keyword in schema)

/** Reads only the keywords that decide how a value is spelt. */
const fitsKeywords = (value: unknown, schema: JsonSchema): boolean => {
  const { enum: members, nullable, pattern, type } = schema
  if (value === null && nullable === true) return true
  const allowedValues = "const" in schema ? [schema["const"]] : members
  const isAllowed = (allowed: unknown): boolean => JSON.stringify(allowed) === JSON.stringify(value)
  return (
    (type === undefined || [type].flat().some((name) => hasType(value, name))) &&
    (!Array.isArray(allowedValues) || allowedValues.some(isAllowed)) &&
    (typeof value !== "string" || compilePattern(pattern)?.test(value) !== false)
  )
}

const fitsSchema = (value: unknown, schema: unknown, root: unknown, depth = 0): boolean => {
  if (!isRecord(schema) || depth > 8) return true
  const fitsNested = (nested: unknown): boolean => fitsSchema(value, nested, root, depth + 1)
  const alternatives = listAlternatives(schema, root).filter((nested) => !offersAlternatives(nested))
  const { allOf, items, properties } = schema
  const fitsPart = (part: unknown, nested: unknown): boolean =>
    part === undefined || fitsSchema(part, nested, root, depth + 1)
  return (
    fitsKeywords(value, schema) &&
    (!Array.isArray(value) || "prefixItems" in schema || value.every((item) => fitsPart(item, items))) &&
    (!isRecord(value) || Object.entries(value).every(([name, part]) => fitsPart(part, Object(properties)[name]))) &&
    (!Array.isArray(allOf) || allOf.every(fitsNested)) &&
    (!offersAlternatives(schema) || alternatives.length === 0 || alternatives.some(fitsNested))
  )
}

const findProblem = (
  identity: ReadonlyArray<string>,
  schema: unknown,
  root: unknown,
  input: unknown
): string | undefined => {
  const forms = listAlternatives(schema, root).filter(({ properties }) => isRecord(properties))
  for (const name of identity) {
    const value: unknown = Object(input)[name]
    const fields = forms.flatMap(({ properties }): unknown => Object(properties)[name] ?? [])
    const isRequired =
      forms.length > 0 && forms.every(({ required }) => Array.isArray(required) && required.includes(name))
    if (value === undefined && isRequired) return `the parameter ${name} is missing`
    if (value === undefined || fields.length === 0 || fields.some((field) => fitsSchema(value, field, root))) continue
    return `the parameter ${name} must fit ${JSON.stringify(fields[0])}, got ${describeValueBriefly(value)}`
  }
  return undefined
}

/** Says which parameter of the identity breaks the schema, in words for a model. */
export const findIdentityValueProblem = (contract: unknown, schema: unknown, input: unknown): string | undefined => {
  const { identity, once } = Object(contract) as Partial<Acting>
  if (once !== true || !Array.isArray(identity)) return undefined
  const parts: ReadonlyArray<unknown> = [schema, Object(schema).allOf].flat()
  return parts.flatMap((part) => findProblem(identity, part, schema, input) ?? [])[0]
}
