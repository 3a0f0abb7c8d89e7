/**
 * Keeps a tool with `once` from a model if its identity is free text. A model writes "1042" and then "#1042", and each
 * spelling would get its own claim.
 *
 * - **Any restriction counts.** Only the author knows which texts name one thing, so a pattern or a check is believed. A `format`
 *   counts only if the schema refuses text for it, because most validators ignore that keyword.
 */
import * as Result from "effect/Result"
import type { Acting } from "../../Contract.ts"
import * as codec from "../data/json/codec.ts"
import { isRecord, toJsonPointer } from "../data/json/json.ts"
import { mcpInfoOf } from "./mcpInfo.ts"
import { type JsonSchema, parametersJsonSchemaOf } from "./parametersSchema.ts"

const spellings = ["1042", "#1042"]

const isLibrarySchema = (schema: unknown): schema is codec.AnySchema =>
  codec.isEffectSchema(Object(schema)) || "~standard" in Object(schema)

/** The schema itself, and those that it refers to or offers as alternatives. */
export const listAlternatives = (schema: unknown, root: unknown, depth = 0): ReadonlyArray<JsonSchema> => {
  if (!isRecord(schema) || depth > 8) return []
  const { $ref, anyOf, oneOf = anyOf } = schema
  const [, section = "", name = ""] = typeof $ref === "string" ? $ref.split("/") : []
  const nested: ReadonlyArray<unknown> = Array.isArray(oneOf) ? oneOf : [Object(Object(root)[section])[name]]
  return [schema, ...nested.flatMap((member) => listAlternatives(member, root, depth + 1))]
}

/** JSON Schema reads a pattern with the flag `u`, which forbids needless escapes that many authors write. */
export const compilePattern = (pattern: unknown): RegExp | undefined =>
  typeof pattern === "string"
    ? Result.getOrUndefined(
        Result.orElse(
          Result.try(() => new RegExp(pattern, "u")),
          () => Result.try(() => new RegExp(pattern))
        )
      )
    : undefined

const restrictsText = (schema: JsonSchema): boolean =>
  compilePattern(schema["pattern"]) !== undefined ||
  ["enum", "const"].some((keyword) => keyword in schema) ||
  (Array.isArray(schema["allOf"]) && schema["allOf"].filter(isRecord).some(restrictsText))

/** Gemini writes its types in capitals. */
const isFreeText = (schema: JsonSchema): boolean =>
  [schema["type"]].flat().some((type) => type === "string" || type === "STRING") && !restrictsText(schema)

/** Whether a field's schema accepts both spellings, and its handler gets two values. */
const keepsSpellingsApart = (field: codec.AnySchema): boolean => {
  const { decode, encode, isStandardSchema } = codec.of(field)
  const normalize = (text: string) => (isStandardSchema ? decode(text) : Result.flatMap(decode(text), encode))
  const values = Result.all(spellings.map(normalize))
  return Result.isSuccess(values) && JSON.stringify(values.success[0]) !== JSON.stringify(values.success[1])
}

const declaresFreeText = (root: unknown, name: string): boolean =>
  listAlternatives(root, root)
    .flatMap(({ properties }) => listAlternatives(Object(properties)[name], root))
    .some(isFreeText)

/** The other parameters are missing in this trial, so only an issue of this one counts. */
const refusesSpelling = (parameters: codec.AnySchema, name: string): boolean =>
  spellings.some((text) => {
    const decoded = codec.of(parameters).decode({ [name]: text })
    return Result.isFailure(decoded) && decoded.failure.some(({ pointer }) => pointer === toJsonPointer([name]))
  })

const acceptsSecondSpelling = (parameters: unknown, name: string): boolean => {
  // Try the field of a struct itself, because JSON Schema shows neither a transform nor a custom check.
  const { fields, shape = fields } = Object(parameters) as { readonly fields?: unknown; readonly shape?: unknown }
  const field: unknown = Object(shape)[name]
  if (isLibrarySchema(field)) return keepsSpellingsApart(field)
  if (!isLibrarySchema(parameters)) return declaresFreeText(parameters, name)
  const json = parametersJsonSchemaOf({ parameters })
  // in a union, an issue may come from another member than the one that accepts any text
  const isUnion = (json?.["anyOf"] ?? json?.["oneOf"]) !== undefined
  return declaresFreeText(json, name) && (isUnion || !refusesSpelling(parameters, name))
}

interface OfferedTool {
  readonly name: string
  readonly contract: unknown
  /** A JSON Schema, or the schema of a library. */
  readonly parameters: unknown
  readonly tools?: ReadonlyArray<OfferedTool> | undefined
}

/**
 * Says which pattern to add. Accepts the tool of an MCP server, whose schema the application cannot change. A composite
 * tool is assumed to pass a parameter on to those of its tools that have one of that name.
 */
export const findLooseIdentity = (
  tool: OfferedTool,
  composites: ReadonlyArray<OfferedTool> = []
): string | undefined => {
  const innerTools = composites.includes(tool) ? [] : (tool.tools ?? [])
  const [innerProblem] = innerTools.flatMap((inner) => findLooseIdentity(inner, [...composites, tool]) ?? [])
  if (innerProblem !== undefined) return innerProblem
  const { identity, once } = Object(tool.contract) as Partial<Acting>
  if (once !== true || !Array.isArray(identity) || mcpInfoOf(tool) !== undefined) return undefined
  const name = (identity as ReadonlyArray<string>).find((name) =>
    [...composites, tool].every(({ parameters }) => acceptsSecondSpelling(parameters, name))
  )
  if (name === undefined) return undefined
  return String.raw`"${tool.name}" uses Contract.once, but its parameter ${name} accepts both "1042" and "#1042", so a model could make the same write twice: give ${name} a pattern that allows one spelling, such as Schema.String.check(Schema.isPattern(/^[1-9]\d*$/u)) or z.string().regex(/^[1-9]\d*$/). If the schema is not yours, make the identity a function that returns one spelling`
}
