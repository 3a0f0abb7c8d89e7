/**
 * Shows decoded parameters to the person who approves them: as JSON, after defaults and transforms, without secrets.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "effect/StandardSchema"
import * as codec from "../json/codec.ts"
import { isRecord, sanitize } from "../json/json.ts"

type ShowValue = (value: unknown) => Schema.Json

type HideSecrets = (json: Schema.Json) => Schema.Json

const showBySchema = new WeakMap<object, ShowValue>()
const hideBySchema = new WeakMap<object, HideSecrets>()

/** The value that a handler gets, as people may see it. Never throws. */
export const showDecodedParams = (schema: codec.AnySchema, value: unknown): Schema.Json => {
  let show = showBySchema.get(schema)
  if (show === undefined)
    showBySchema.set(schema, (show = codec.isEffectSchema(schema) ? showByDecodedType(schema) : sanitize))
  return hideWriteOnlyValues(schema, show(value))
}

/** Masks the values that a schema marks as `writeOnly`. Returns the same JSON if it marks none. */
export const hideWriteOnlyValues = (schema: codec.AnySchema, json: Schema.Json): Schema.Json => getHider(schema)(json)

export const hasWriteOnlyValues = (schema: codec.AnySchema): boolean => getHider(schema) !== hideNothing

const getHider = (schema: codec.AnySchema): HideSecrets => {
  let hide = hideBySchema.get(schema)
  if (hide === undefined) hideBySchema.set(schema, (hide = makeWriteOnlyMask(jsonSchemasOf(schema))))
  return hide
}

const hideNothing: HideSecrets = (json) => json

/**
 * Shows a value by encoding the decoded side of its schema, so that no transform is reversed. If a transform turns a
 * secret into a plain value, that would print it, so we then use the whole schema.
 */
const showByDecodedType = (schema: Schema.ConstraintCodec<unknown>): ShowValue => {
  const { encode, mask } = codec.of(
    codec.revealsSecrets(schema.ast) ? schema : Schema.toType(schema as Schema.Codec<unknown>)
  )
  return (value) => sanitize(Result.match(encode(value), { onSuccess: mask, onFailure: () => value }))
}

/** Other schema libraries have no `Redacted`, so they declare a secret with `writeOnly`. */
const jsonSchemasOf = (schema: codec.AnySchema): ReadonlyArray<unknown> => {
  if (codec.isEffectSchema(schema)) {
    const document = Result.try(() => Schema.toJsonSchemaDocument(Schema.toCodecJson(schema as Schema.Codec<unknown>)))
    return Result.isSuccess(document) ? [{ ...document.success.schema, $defs: document.success.definitions }] : []
  }
  const { jsonSchema } = (schema as StandardSchemaV1)["~standard"] as Partial<StandardJSONSchemaV1.Props>
  // without this option, zod throws for a value that JSON Schema cannot describe
  const options = { target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } }
  return (["input", "output"] as const).map((side) =>
    Result.getOrUndefined(Result.try(() => jsonSchema?.[side](options)))
  )
}

/** Masks the values that any of these JSON Schemas marks as `writeOnly`. */
export const makeWriteOnlyMask = (roots: ReadonlyArray<unknown>): HideSecrets => {
  const rootsWithSecrets = roots
    .filter((root) => JSON.stringify(sanitize(root)).includes('"writeOnly":true'))
    .filter(isRecord)
  if (rootsWithSecrets.length === 0) return hideNothing
  return (json) => rootsWithSecrets.reduce((hidden, root) => maskWriteOnly(hidden, [root], root), json)
}

type JsonSchema = { readonly [keyword: string]: unknown }

const maskWriteOnly = (json: Schema.Json, schemas: ReadonlyArray<unknown>, root: JsonSchema): Schema.Json => {
  const parts = listApplicableSchemas(schemas, root)
  if (parts.length === 0) return json
  if (parts.some((part) => part["writeOnly"] === true)) return "<redacted>"
  if (typeof json !== "object" || json === null) return json
  const hideChild = (value: Schema.Json, key: string | number, namedKeyword: string, restKeyword: string) => {
    const schemas = parts.map((part) => (Object(part[namedKeyword]) as JsonSchema)[key] ?? part[restKeyword])
    return maskWriteOnly(value, schemas, root)
  }
  return isRecord(json)
    ? Object.fromEntries(
        Object.entries(json).map(([key, value]) => [key, hideChild(value, key, "properties", "additionalProperties")])
      )
    : json.map((item, i) => hideChild(item, i, "prefixItems", "items"))
}

/** All schemas that may describe the same value. A set visits each once, even if a schema refers to itself. */
const listApplicableSchemas = (schemas: ReadonlyArray<unknown>, root: JsonSchema): ReadonlyArray<JsonSchema> => {
  const parts = new Set(schemas.filter(isRecord))
  for (const { $ref, allOf, anyOf, oneOf } of parts) {
    const definitions = Object(root["$defs"] ?? root["definitions"]) as JsonSchema
    const target = typeof $ref !== "string" ? [] : $ref === "#" ? root : definitions[$ref.replace(/^.*\//, "")]
    for (const part of [target, allOf, anyOf, oneOf].flat()) if (isRecord(part)) parts.add(part)
  }
  return [...parts]
}
