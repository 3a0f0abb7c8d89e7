/**
 * Writes a JSON Schema as a TypeScript type on one line, for a model to read. Whatever a type cannot say becomes a comment.
 *
 * `json-schema-to-typescript` does not fit: it is asynchronous, formats over many lines, and brings Prettier with it.
 */
import { resolveLocalRef } from "@toolscope/core/internal/shared/pointer"
import * as Predicate from "effect/Predicate"

type Schema = { readonly [keyword: string]: unknown }

const isSchema = (u: unknown): u is Schema => Predicate.isObject(u)

const listOf = (u: unknown): ReadonlyArray<unknown> => (Array.isArray(u) ? u : [])

/** References can multiply the size of a schema at each level, so a type ends in `unknown` after this many parts. */
const maxParts = 2_000
const maxDepth = 24

const constraints = [
  "format",
  "pattern",
  "minimum",
  "maximum",
  "minLength",
  "maxLength",
  "minItems",
  "maxItems",
  "default"
]

export const keyOf = (name: string): string => (/^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name))

/** A description cannot end its comment, and so pose as a declaration. */
export const commentOf = (parts: ReadonlyArray<unknown>): string => {
  const text = parts.filter((part) => typeof part === "string" && part.trim() !== "").join(" ")
  return text === "" ? "" : `/** ${text.replaceAll(/\s+/g, " ").replaceAll("*/", "* /").trim()} */ `
}

const literalOf = (value: unknown): string => (typeof value === "bigint" ? `${value}n` : JSON.stringify(value))

const safeRange: ReadonlyArray<unknown> = [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]

/** The text of a class stands in its definition, and that of a nullable value beside `null`. */
const descriptionOf = ({ $ref, anyOf, description }: Schema, root: unknown): unknown => {
  const [only, other] = listOf(anyOf).filter((one) => !isSchema(one) || one["type"] !== "null")
  const inner = typeof $ref === "string" ? resolveLocalRef(root, $ref) : other === undefined && only
  return description ?? (isSchema(inner) ? inner["description"] : undefined)
}

const notesOf = (schema: unknown, root: unknown): ReadonlyArray<unknown> => {
  if (!isSchema(schema)) return []
  // zod states the range of safe integers for every integer
  const stated = constraints.filter((key) => key in schema && !safeRange.includes(schema[key]))
  const own = [descriptionOf(schema, root), schema["type"] === "integer" && "Integer."]
  return [...own, ...stated.map((key) => `@${key} ${literalOf(schema[key])}`)]
}

/** Effect encodes the numbers that JSON lacks as these strings. They would only confuse a reader. */
const isNonFinite = (schema: unknown): boolean =>
  isSchema(schema) &&
  listOf(schema["enum"]).length > 0 &&
  listOf(schema["enum"]).every((one) => typeof one === "string" && /^(NaN|-?Infinity)$/.test(one))

export const typeOf = (root: unknown): string => {
  let parts = 0

  /** The members of a union. `above` holds the schemas that are being written, to end a recursive one. */
  const membersOf = (schema: unknown, above: ReadonlyArray<Schema>): ReadonlyArray<string> => {
    if (schema === false) return ["never"]
    if (!isSchema(schema) || above.includes(schema) || above.length > maxDepth || ++parts > maxParts) return ["unknown"]
    const path = [...above, schema]
    const { $ref, allOf, anyOf, oneOf } = schema
    const options = listOf(anyOf ?? oneOf).filter((one) => !isNonFinite(one))
    const factors = [
      ownOf(schema, path),
      typeof $ref === "string" ? membersOf(resolveLocalRef(root, $ref), path) : [],
      options.flatMap((one) => membersOf(one, path)),
      ...listOf(allOf).map((one) => membersOf(one, path))
    ].filter((members) => members.length > 0 && !members.includes("unknown"))
    const members = factors.length > 1 ? [`(${factors.map(operandOf).join(" & ")})`] : (factors[0] ?? ["unknown"])
    return [...new Set(schema["nullable"] === true ? [...members, "null"] : members)]
  }

  const operandOf = (members: ReadonlyArray<string>): string =>
    members.length > 1 ? `(${members.join(" | ")})` : members[0]!

  const ownOf = (schema: Schema, path: ReadonlyArray<Schema>): ReadonlyArray<string> => {
    if ("const" in schema) return [literalOf(schema["const"])]
    if (Array.isArray(schema["enum"])) return schema["enum"].map(literalOf)
    const implied = "properties" in schema ? "object" : "items" in schema ? "array" : []
    return [schema["type"] ?? implied].flat().map((type) => {
      if (type === "object") return objectOf(schema, path)
      if (type === "array") return arrayOf(schema, path)
      return type === "integer"
        ? "number"
        : (["string", "number", "boolean", "null"].find((one) => one === type) ?? "unknown")
    })
  }

  const arrayOf = ({ items, prefixItems = items }: Schema, path: ReadonlyArray<Schema>): string => {
    const rest = () => `${operandOf(membersOf(items, path))}[]`
    if (!Array.isArray(prefixItems)) return rest()
    const elements = prefixItems.map((one) => membersOf(one, path).join(" | "))
    return `[${[...elements, ...(isSchema(items) ? [`...${rest()}`] : [])].join(", ")}]`
  }

  const objectOf = (
    { additionalProperties: others, properties, required }: Schema,
    path: ReadonlyArray<Schema>
  ): string => {
    const fields = Object.entries(isSchema(properties) ? properties : {}).map(([name, field]) => {
      const mark = listOf(required).includes(name) ? "" : "?"
      return `${commentOf(notesOf(field, root))}${keyOf(name)}${mark}: ${membersOf(field, path).join(" | ")}`
    })
    const isOpen = isSchema(others)
      ? fields.length === 0 || Object.keys(others).length > 0
      : properties === undefined && others !== false
    if (isOpen) fields.push(`[key: string]: ${membersOf(others, path).join(" | ")}`)
    return fields.length === 0 ? "{}" : `{ ${fields.join("; ")} }`
  }

  return membersOf(root, []).join(" | ")
}
