/**
 * Translates a JSON Schema into the small part of JSON Schema that the strict modes of language models accept: every
 * property is required (an optional one may be `null`), no other properties are allowed, and few keywords exist.
 *
 * - Other constraints, such as `minimum`, become part of the description. Decoding still checks them.
 * - Records with arbitrary keys, tuples and values of any type cannot be translated.
 */
import { isRecord } from "../../data/json/json.ts"

export type JsonSchema = { readonly [keyword: string]: unknown }

const nullable = (schema: JsonSchema): JsonSchema =>
  Array.isArray(schema.anyOf)
    ? { ...schema, anyOf: [...(schema.anyOf as ReadonlyArray<unknown>), { type: "null" }] }
    : { anyOf: [schema, { type: "null" }] }

const noted = new Set([
  ...["minLength", "maxLength", "pattern", "format", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  ...["multipleOf", "minItems", "maxItems", "uniqueItems", "minProperties", "maxProperties", "default"]
])
const isNoted = (keyword: string, value: unknown): boolean =>
  // The largest safe integer is the limit of every number, not a constraint.
  noted.has(keyword) && !(typeof value === "number" && Math.abs(value) === Number.MAX_SAFE_INTEGER)

/** Adds the description of the schema, and the constraints that `out` cannot express. */
const described = (schema: JsonSchema, out: JsonSchema): JsonSchema => {
  const members = Array.isArray(schema.allOf) ? schema.allOf.filter(isRecord) : []
  const notes = [schema, ...members].flatMap((part) =>
    Object.entries(part)
      .filter(([keyword, value]) => isNoted(keyword, value))
      .map(([keyword, value]) => `${keyword}: ${JSON.stringify(value)}`)
  )
  const descriptions = [schema, ...members].flatMap(({ description }) =>
    typeof description === "string" ? [description] : []
  )
  const text = [...descriptions, ...(notes.length === 0 ? [] : [`(${notes.join(", ")})`])].join(" ")
  return text === "" ? out : { ...out, description: text }
}

const shapes = ["$ref", "type", "properties", "items", "prefixItems", "anyOf", "oneOf", "allOf", "enum", "const"]

/** `undefined` if the schema cannot be translated. References stay: the caller translates the definitions. */
export const toStrict = (schema: unknown): JsonSchema | undefined => {
  if (!isRecord(schema)) return undefined
  const says = (keyword: string) => schema[keyword] !== undefined
  if (says("$ref")) return { $ref: schema.$ref }
  const { allOf, type } = schema
  // Members that only add constraints go into the description. Others would have to be merged.
  if (Array.isArray(allOf) && allOf.some((part) => !isRecord(part) || shapes.some((key) => key in part)))
    return undefined
  const alternatives = schema.anyOf ?? schema.oneOf
  if (Array.isArray(alternatives)) {
    if (["properties", "items", "enum", "const"].some(says)) return undefined
    const anyOf = alternatives.map(toStrict)
    return anyOf.includes(undefined) ? undefined : described(schema, { anyOf })
  }
  if (Array.isArray(type)) {
    const anyOf = type.map((one: unknown) => toStrict({ ...schema, type: one, description: undefined }))
    return anyOf.includes(undefined) ? undefined : described({ description: schema.description }, { anyOf })
  }
  const values = Array.isArray(schema.enum)
    ? (schema.enum as ReadonlyArray<unknown>)
    : "const" in schema
      ? [schema.const]
      : undefined
  if (values !== undefined) return strictEnum(schema, values)
  switch (type ?? (says("properties") ? "object" : undefined)) {
    case "object":
      return strictObject(schema)
    case "array": {
      const items = says("prefixItems") ? undefined : toStrict(schema.items)
      return items === undefined ? undefined : described(schema, { type: "array", items })
    }
    case "string":
    case "number":
    case "integer":
    case "boolean":
    case "null":
      return described(schema, { type })
    default:
      return undefined
  }
}

const typeOf = (value: unknown): string => (value === null ? "null" : typeof value)

const strictEnum = (schema: JsonSchema, values: ReadonlyArray<unknown>): JsonSchema | undefined => {
  const among = typeof schema.type === "string" ? values.filter((value) => isOfType(value, schema.type)) : values
  const types = [...new Set(among.map(typeOf))]
  if (types.length === 0 || types.some((type) => type === "object" || type === "undefined")) return undefined
  const one = (type: string) =>
    type === "null" ? { type } : { type, enum: among.filter((value) => typeOf(value) === type) }
  return described(schema, types.length === 1 ? one(types[0]!) : { anyOf: types.map(one) })
}

const isOfType = (value: unknown, type: unknown): boolean =>
  type === "integer" ? Number.isInteger(value) : typeOf(value) === type

const strictObject = (schema: JsonSchema): JsonSchema | undefined => {
  const properties = isRecord(schema.properties) ? Object.entries(schema.properties) : []
  const rest = schema.additionalProperties
  const isOpen = isRecord(rest) && Object.keys(rest).length > 0
  // An object with named properties loses the permission to have others. One without them would be empty.
  if (isOpen || (properties.length === 0 && rest !== false) || isRecord(schema.patternProperties)) return undefined
  const required = Array.isArray(schema.required) ? (schema.required as ReadonlyArray<unknown>) : []
  const out: Record<string, unknown> = {}
  for (const [key, inner] of properties) {
    const property = toStrict(inner)
    if (property === undefined || key === "__proto__") return undefined
    out[key] = required.includes(key) ? property : nullable(property)
  }
  return described(schema, {
    type: "object",
    properties: out,
    required: Object.keys(out),
    additionalProperties: false
  })
}
