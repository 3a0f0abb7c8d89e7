/**
 * Shows decoded parameters to the person who approves them: as JSON, after defaults and transforms, without secrets.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { StandardJSONSchemaV1, StandardSchemaV1 } from "effect/StandardSchema"
import * as codec from "../json/codec.ts"
import { isRecord, sanitize } from "../json/json.ts"

type Show = (value: unknown) => Schema.Json

type Hide = (json: Schema.Json) => Schema.Json

const shows = new WeakMap<object, Show>()
const hides = new WeakMap<object, Hide>()

/** The value that a handler gets, as people may see it. Never throws. */
export const effectiveOf = (schema: codec.AnySchema, value: unknown): Schema.Json => {
  let show = shows.get(schema)
  if (show === undefined) shows.set(schema, (show = codec.isEffectSchema(schema) ? byType(schema) : sanitize))
  return hideMarked(schema, show(value))
}

/** Masks the values that a schema marks as `writeOnly`. Returns the same JSON if it marks none. */
export const hideMarked = (schema: codec.AnySchema, json: Schema.Json): Schema.Json => hideOf(schema)(json)

export const hasMarks = (schema: codec.AnySchema): boolean => hideOf(schema) !== hideNothing

const hideOf = (schema: codec.AnySchema): Hide => {
  let hide = hides.get(schema)
  if (hide === undefined) hides.set(schema, (hide = hiding(jsonSchemasOf(schema))))
  return hide
}

const hideNothing: Hide = (json) => json

/** Encodes the decoded side, so that no transform is reversed. A decoded side that has lost a secret would print it. */
const byType = (schema: Schema.ConstraintCodec<unknown>): Show => {
  const { encode, mask } = codec.of(
    codec.revealsSecrets(schema.ast) ? schema : Schema.toType(schema as Schema.Codec<unknown>)
  )
  return (value) => sanitize(Result.match(encode(value), { onSuccess: mask, onFailure: () => value }))
}

/** Other schema libraries have no `Redacted`, so they declare a secret with `writeOnly`. */
const jsonSchemasOf = (schema: codec.AnySchema): ReadonlyArray<unknown> => {
  if (codec.isEffectSchema(schema)) {
    const marked = Result.try(() => Schema.toJsonSchemaDocument(Schema.toCodecJson(schema as Schema.Codec<unknown>)))
    return Result.isSuccess(marked) ? [{ ...marked.success.schema, $defs: marked.success.definitions }] : []
  }
  const { jsonSchema } = (schema as StandardSchemaV1)["~standard"] as Partial<StandardJSONSchemaV1.Props>
  // without this option, zod throws for a value that JSON Schema cannot describe
  const options = { target: "draft-2020-12", libraryOptions: { unrepresentable: "any" } }
  return (["input", "output"] as const).map((side) =>
    Result.getOrUndefined(Result.try(() => jsonSchema?.[side](options)))
  )
}

/** Masks the places that any of these JSON Schemas marks as `writeOnly`. */
export const hiding = (roots: ReadonlyArray<unknown>): Hide => {
  const marking = roots.filter((root) => JSON.stringify(sanitize(root)).includes('"writeOnly":true')).filter(isRecord)
  if (marking.length === 0) return hideNothing
  return (json) => marking.reduce((hidden, root) => hide(hidden, [root], root), json)
}

type JsonSchema = { readonly [keyword: string]: unknown }

const hide = (json: Schema.Json, schemas: ReadonlyArray<unknown>, root: JsonSchema): Schema.Json => {
  const parts = alternativesOf(schemas, root)
  if (parts.length === 0) return json
  if (parts.some((part) => part["writeOnly"] === true)) return "<redacted>"
  if (typeof json !== "object" || json === null) return json
  const inner = (value: Schema.Json, key: string | number, named: string, rest: string) => {
    const schemas = parts.map((part) => (Object(part[named]) as JsonSchema)[key] ?? part[rest])
    return hide(value, schemas, root)
  }
  return isRecord(json)
    ? Object.fromEntries(
        Object.entries(json).map(([key, value]) => [key, inner(value, key, "properties", "additionalProperties")])
      )
    : json.map((item, i) => inner(item, i, "prefixItems", "items"))
}

/** All schemas that may describe the same place. A set visits each once, even if a schema refers to itself. */
const alternativesOf = (schemas: ReadonlyArray<unknown>, root: JsonSchema): ReadonlyArray<JsonSchema> => {
  const parts = new Set(schemas.filter(isRecord))
  for (const { $ref, allOf, anyOf, oneOf } of parts) {
    const definitions = Object(root["$defs"] ?? root["definitions"]) as JsonSchema
    const target = typeof $ref !== "string" ? [] : $ref === "#" ? root : definitions[$ref.replace(/^.*\//, "")]
    for (const part of [target, allOf, anyOf, oneOf].flat()) if (isRecord(part)) parts.add(part)
  }
  return [...parts]
}
