/**
 * Translates a JSON Schema into the small part of JSON Schema that the strict modes of language models accept: every
 * property is required (an optional one may be `null`), no other properties are allowed, and few keywords exist.
 *
 * - Other constraints, such as `minimum`, become part of the description. Decoding still checks them.
 * - Records with arbitrary keys, tuples and values of any type cannot be translated.
 */
import * as Struct from "effect/Struct"
import { isRecord } from "../../data/json/json.ts"

export type JsonSchema = { readonly [keyword: string]: unknown }

const nullable = (schema: JsonSchema): JsonSchema =>
  Array.isArray(schema.anyOf)
    ? { ...schema, anyOf: [...(schema.anyOf as ReadonlyArray<unknown>), { type: "null" }] }
    : { anyOf: [schema, { type: "null" }] }

const annotationKeywords = ["title", "default", "examples", "example"]
/** The constraints that strict mode lacks, and that therefore go into the description. */
const describedKeywords = new Set([
  ...["minLength", "maxLength", "pattern", "format", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  ...["multipleOf", "minItems", "maxItems", "uniqueItems", "minProperties", "maxProperties"]
])
const belongsInDescription = (keyword: string, value: unknown): boolean =>
  annotationKeywords.includes(keyword) ||
  // The largest safe integer is the limit of every number, not a constraint.
  (describedKeywords.has(keyword) && !(typeof value === "number" && Math.abs(value) === Number.MAX_SAFE_INTEGER))

/** Adds the description of the schema, and the annotations and constraints that `strict` cannot express. */
const withDescription = (schema: JsonSchema, strict: JsonSchema): JsonSchema => {
  const members = Array.isArray(schema.allOf) ? schema.allOf.filter(isRecord) : []
  const constraints = [schema, ...members].flatMap((part) =>
    Object.entries(part)
      .filter(([keyword, value]) => belongsInDescription(keyword, value))
      .map(([keyword, value]) => `${keyword}: ${JSON.stringify(value)}`)
  )
  const descriptions = [schema, ...members].flatMap(({ description }) =>
    typeof description === "string" ? [description] : []
  )
  const text = [...descriptions, ...(constraints.length === 0 ? [] : [`(${constraints.join(", ")})`])].join(" ")
  return text === "" ? strict : { ...strict, description: text }
}

/** The keywords that define the structure of a value, as opposed to constraining it. */
export const structuralKeywords = [
  "$ref",
  "type",
  "properties",
  "items",
  "prefixItems",
  "anyOf",
  "oneOf",
  "allOf",
  "enum",
  "const"
]

/** `undefined` if the schema cannot be translated. References stay: the caller translates the definitions. */
export const toStrictSchema = (schema: unknown): JsonSchema | undefined => {
  if (!isRecord(schema)) return undefined
  const hasKeyword = (keyword: string) => schema[keyword] !== undefined
  if (hasKeyword("$ref")) {
    // OpenAI refuses any keyword beside a reference, so a description needs a union of one around it.
    const reference = { $ref: schema.$ref }
    const described = withDescription(schema, { anyOf: [reference] })
    return "description" in described ? described : reference
  }
  const { allOf, type } = schema
  // Members that only add constraints go into the description. Others would have to be merged.
  if (Array.isArray(allOf) && allOf.some((part) => !isRecord(part) || structuralKeywords.some((key) => key in part)))
    return undefined
  const alternatives = schema.anyOf ?? schema.oneOf
  if (Array.isArray(alternatives)) {
    if (["properties", "items", "enum", "const"].some(hasKeyword)) return undefined
    const anyOf = alternatives.map(toStrictSchema)
    return anyOf.includes(undefined) ? undefined : withDescription(schema, { anyOf })
  }
  if (Array.isArray(type)) {
    const unionKeywords = ["description", ...annotationKeywords]
    const anyOf = type.map((singleType: unknown) =>
      toStrictSchema({ ...Struct.omit(schema, unionKeywords), type: singleType })
    )
    return anyOf.includes(undefined) ? undefined : withDescription(Struct.pick(schema, unionKeywords), { anyOf })
  }
  const values = Array.isArray(schema.enum)
    ? (schema.enum as ReadonlyArray<unknown>)
    : "const" in schema
      ? [schema.const]
      : undefined
  if (values !== undefined) return strictEnum(schema, values)
  switch (type ?? (hasKeyword("properties") ? "object" : undefined)) {
    case "object":
      return strictObject(schema)
    case "array": {
      const items = hasKeyword("prefixItems") ? undefined : toStrictSchema(schema.items)
      return items === undefined ? undefined : withDescription(schema, { type: "array", items })
    }
    case "string":
    case "number":
    case "integer":
    case "boolean":
    case "null":
      return withDescription(schema, { type })
    default:
      return undefined
  }
}

const typeOf = (value: unknown): string => (value === null ? "null" : typeof value)

const strictEnum = (schema: JsonSchema, values: ReadonlyArray<unknown>): JsonSchema | undefined => {
  const allowedValues =
    typeof schema.type === "string" ? values.filter((value) => isOfType(value, schema.type)) : values
  const types = [...new Set(allowedValues.map(typeOf))]
  if (types.length === 0 || types.some((type) => type === "object" || type === "undefined")) return undefined
  const schemaOfType = (type: string) =>
    type === "null" ? { type } : { type, enum: allowedValues.filter((value) => typeOf(value) === type) }
  return withDescription(schema, types.length === 1 ? schemaOfType(types[0]!) : { anyOf: types.map(schemaOfType) })
}

const isOfType = (value: unknown, type: unknown): boolean =>
  type === "integer" ? Number.isInteger(value) : typeOf(value) === type

const strictObject = (schema: JsonSchema): JsonSchema | undefined => {
  const properties = isRecord(schema.properties) ? Object.entries(schema.properties) : []
  const additionalProperties = schema.additionalProperties
  const hasTypedExtraKeys = isRecord(additionalProperties) && Object.keys(additionalProperties).length > 0
  // Strict mode allows no additional properties. A record would be left empty, so it cannot be translated.
  // `lossless.ts` judges an open object with named properties.
  const isUntypedRecord = properties.length === 0 && additionalProperties !== false
  if (hasTypedExtraKeys || isUntypedRecord || isRecord(schema.patternProperties)) return undefined
  const required = Array.isArray(schema.required) ? (schema.required as ReadonlyArray<unknown>) : []
  const strictProperties: Record<string, unknown> = {}
  for (const [key, propertySchema] of properties) {
    const property = toStrictSchema(propertySchema)
    if (property === undefined || key === "__proto__") return undefined
    strictProperties[key] = required.includes(key) ? property : nullable(property)
  }
  return withDescription(schema, {
    type: "object",
    properties: strictProperties,
    required: Object.keys(strictProperties),
    additionalProperties: false
  })
}
