/**
 * Turns a JSON Schema into a Standard Schema that Effect checks. If Effect cannot check part of a schema, we refuse the whole schema when
 * the tool is made, so that nothing ever passes unchecked.
 */
import * as Draft from "effect/JsonSchema"
import * as Schema from "effect/Schema"
import * as SchemaRepresentation from "effect/SchemaRepresentation"
import { isObject, mustBe, describeValue, usageError } from "../arguments.ts"
import type { JsonSchema, StandardSchema } from "./schema.ts"

/** An object with none of these keys is probably not meant as a JSON Schema. */
const jsonSchemaKeywords = ["$schema", "type", "$ref", "properties", "anyOf", "oneOf", "allOf", "enum", "const"]
const jsonTypeNames = ["null", "boolean", "object", "array", "number", "string", "integer"]

const isJsonSchema = (u: unknown): u is JsonSchema =>
  isObject(u) && !("~standard" in u) && jsonSchemaKeywords.some((keyword) => Object.hasOwn(u, keyword))

/** The schema that was passed as an option, as a Standard Schema. */
export const readSchema = (apiName: string, option: string, schema: unknown): StandardSchema | undefined => {
  if (schema === undefined) return undefined
  const standard: unknown =
    isObject(schema) || typeof schema === "function" ? (schema as Record<string, unknown>)["~standard"] : undefined
  if (isObject(standard) && typeof standard.validate === "function") return schema as StandardSchema
  if (isJsonSchema(schema)) return toStandardSchema(apiName, option, schema)
  throw mustBe(apiName, option, "a Standard Schema (zod, valibot, arktype, …) or a JSON Schema", schema)
}

const cache = new WeakMap<object, StandardSchema>()

/** Throws a `TypeError` if Effect cannot check the schema. */
const toStandardSchema = (apiName: string, option: string, schema: JsonSchema): StandardSchema => {
  const cached = cache.get(schema)
  if (cached !== undefined) return cached
  let validate: StandardSchema["~standard"]["validate"]
  try {
    const imported = SchemaRepresentation.fromJsonSchemaDocument(toSchemaDocument(schema), {
      // Patterns can be slow, but these come from the author of the tool.
      patterns: "apply",
      onEnter: checkKeywords
    }) as Schema.Codec<unknown>
    const parseOptions = { errors: "all", onExcessProperty: "error" } as const
    validate = Schema.toStandardSchemaV1(imported, { parseOptions })["~standard"].validate
  } catch (error) {
    const errorMessage = error instanceof Error ? error.message.replaceAll(/\s+/g, " ") : String(error)
    throw usageError(
      apiName,
      `the JSON Schema of ${option} cannot be checked (${errorMessage}): change it, or pass a Standard Schema`
    )
  }
  const standard = {
    version: 1,
    vendor: "json-schema",
    validate,
    jsonSchema: { input: () => schema, output: () => schema }
  } as const
  const standardSchema: StandardSchema = { "~standard": standard }
  cache.set(schema, standardSchema)
  return standardSchema
}

const toSchemaDocument = (schema: JsonSchema): Draft.Document<"draft-2020-12"> => {
  const { $schema } = schema as { readonly $schema?: unknown }
  const json = schema as Draft.JsonSchema
  if ($schema === undefined || (typeof $schema === "string" && $schema.includes("2020-12"))) {
    return Draft.fromSchemaDraft2020_12(json)
  }
  if (typeof $schema === "string" && $schema.includes("draft-07")) return Draft.fromSchemaDraft07(withDefinitions(json))
  throw new Error(`$schema must be draft 2020-12 or draft-07, got ${describeValue($schema)}`)
}

/** Some libraries, Effect 3 among them, declare draft-07 but write `$defs`, which belongs to later drafts. */
const withDefinitions = (schema: Draft.JsonSchema): Draft.JsonSchema => {
  const { $defs, ...rest } = schema
  return $defs === undefined || "definitions" in rest
    ? schema
    : (rewriteDefsRefs({ ...rest, definitions: $defs }) as Draft.JsonSchema)
}

/** Points each `$ref` into `$defs` at `definitions` instead. */
const rewriteDefsRefs = (u: unknown): unknown => {
  if (Array.isArray(u)) return u.map(rewriteDefsRefs)
  if (!isObject(u)) return u
  return Object.fromEntries(
    Object.entries(u).map(([key, value]) => [
      key,
      key === "$ref" && typeof value === "string"
        ? value.replace(/^#\/\$defs\//, "#/definitions/")
        : rewriteDefsRefs(value)
    ])
  )
}

/** Effect ignores mistakes in these keywords, and would then accept any value. */
const checkKeywords = (schema: Draft.JsonSchema): Draft.JsonSchema => {
  const { properties, required, type } = schema as Record<string, unknown>
  for (const typeName of Array.isArray(type) ? (type as ReadonlyArray<unknown>) : type === undefined ? [] : [type]) {
    if (!jsonTypeNames.includes(typeName as string)) throw new Error(`unknown type ${describeValue(typeName)}`)
  }
  if (required !== undefined && !(Array.isArray(required) && required.every((key) => typeof key === "string"))) {
    throw new Error(`required must be an array of names, got ${describeValue(required)}`)
  }
  const isSchema = (u: unknown) => isObject(u) || typeof u === "boolean"
  if (properties !== undefined && !(isObject(properties) && Object.values(properties).every(isSchema))) {
    throw new Error("properties must be an object of schemas")
  }
  return schema
}
