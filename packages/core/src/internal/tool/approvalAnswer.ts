/**
 * The form of an answer to an approval. These checks need only the question, so a process without the tool can refuse
 * an answer before it stores it.
 *
 * A question has the `params` as they were planned, and may have `effectiveParams`: those that the handler gets, with
 * defaults and after transforms.
 */
import * as JsonPointer from "effect/JsonPointer"
import * as JsonSchema from "effect/JsonSchema"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaRepresentation from "effect/SchemaRepresentation"
import * as Struct from "effect/Struct"
import type { Question } from "../../Format.ts"
import * as codec from "../data/json/codec.ts"
import { toJsonPointer, isRecord, isSameJson, sanitize, sanitizeWhole } from "../data/json/json.ts"
import { hoistParameterSchemas } from "./parametersSchema.ts"

export type Issues = ReadonlyArray<Pick<codec.Issue, "pointer" | "message">>

/** The part of an answer that says yes or no. Other fields are allowed, unless they look like an edit. */
export const ApprovalDecision = Schema.Union([
  Schema.Boolean,
  Schema.Struct({ approved: Schema.Boolean, reason: Schema.optionalKey(Schema.String) })
])

const answerSchemaCache = new WeakMap<object, Schema.Json>()

/** The JSON Schema of an answer. Without `parameters`, the call cannot be edited. */
export const answerSchemaOf = (parameters: codec.AnySchema | undefined): Schema.Json => {
  const cached = answerSchemaCache.get(parameters ?? ApprovalDecision)
  if (cached !== undefined) return cached
  const [hoisted] = hoistParameterSchemas(
    parameters === undefined ? [] : [{ name: "edit", description: undefined, parameters }]
  )
  const properties = {
    approved: { type: "boolean" },
    reason: { type: "string" },
    params: hoisted && { $ref: `#/$defs/${hoisted.name}` }
  }
  const schema = sanitize({
    anyOf: [{ type: "boolean" }, { type: "object", properties, required: ["approved"] }],
    $defs: hoisted && { [hoisted.name]: hoisted.schema, ...hoisted.definitions }
  })
  answerSchemaCache.set(parameters ?? ApprovalDecision, schema)
  return schema
}

/** The name under which {@link answerSchemaOf} defines the parameters. */
const editDefinitionName = "params_edit"

const definitionsOf = ({ schema }: Question): { readonly [name: string]: unknown } =>
  isRecord(schema) && isRecord(schema["$defs"]) ? schema["$defs"] : {}

/** The parameters with which an answer approves its call, if they differ from those of the question. */
export const findEditInAnswer = ({ params = null }: Question, answer: unknown): Schema.Json | undefined => {
  if (!isRecord(answer) || answer["approved"] !== true) return undefined
  const edit = sanitizeWhole(answer["params"] ?? params)
  return isSameJson(edit, params) ? undefined : edit
}

/** The names that other libraries give to an edit, such as `args`, `updatedInput` and `edited_action`. */
const editFieldPattern =
  /^(?:(?:new|tool|effective)?(?:args?|arguments?|inputs?|params?|parameters?)|(?:edit|override|change|patch)e?s?|(?:edited|updated|modified|changed|corrected|overridden|override)(?:args?|arguments?|inputs?|params?|parameters?|action|call|values?)?)$/

/** The fields of an approval that look like an edit. If we ignored them, the call would run with the values that the person meant to replace. */
const findMisplacedEdits = (question: Question, answer: unknown): Issues => {
  if (!isRecord(answer) || answer["approved"] !== true) return []
  const params = answer["params"] ?? question.params
  const declared = definitionsOf(question)[editDefinitionName]
  const parameterRecords = [params, question.effectiveParams, isRecord(declared) ? declared["properties"] : {}].filter(
    isRecord
  )
  return Object.entries(answer).flatMap(([key, value]) => {
    if (key === "approved" || key === "reason" || key === "params" || value === undefined) return []
    // beside `params`, or left empty, a comment cannot be meant as the parameter of that name
    if (key === "comment" && (isRecord(answer["params"]) || value === null || value === "")) return []
    const isParameter = parameterRecords.some((record) => Object.hasOwn(record, key))
    const isEditName =
      editFieldPattern.test(key.toLowerCase().replaceAll(/[_-]/g, "")) && value !== null && value !== false
    if (!isParameter && !isEditName) return []
    // A form may send back the values that it has shown. An unchanged value is no edit.
    const unchanged = isParameter && isRecord(params) ? params[key] : params
    if (isSameJson(sanitize(value), unchanged as Schema.Json)) return []
    const problem = isParameter ? "this is a parameter of the call" : "this field looks like an edit"
    const alternative = key === "comment" ? 'put a remark into "reason"' : "remove the field"
    const message = `${problem}, but only "params" changes a call: put all parameters into "params", or ${alternative}`
    return [{ pointer: toJsonPointer([key]), message }]
  })
}

const listTexts = (json: unknown, path: ReadonlyArray<string> = []): ReadonlyArray<readonly [string, typeof path]> => {
  if (typeof json === "string") return [[json, path]]
  if (typeof json !== "object" || json === null) return []
  return Object.entries(json).flatMap(([key, value]) => listTexts(value, [...path, key]))
}

/** Stands for a typed value that a rejection does not keep. A plain mask would bring the planned secret back in its place. */
export const lostValueMask = "<redacted: type it again>"

const isWholeMask = (text: string): boolean => /^<redacted\b[^<>]*>$/.test(text)

/** Whether the text is the mask with other text inserted at one place. */
const isTypedInto = (text: string, mask: string): boolean =>
  text.length > mask.length &&
  mask.split("").some((_, i) => text.startsWith(mask.slice(0, i)) && text.endsWith(mask.slice(i)))

/**
 * The texts of an edit in which somebody has typed around or into a mask. The tool would get that mask in place of the
 * secret. If the question has shown no mask, such a text is the person's own.
 */
const findEditedMasks = (question: Question, answer: unknown): Issues => {
  const shownTexts = new Set(listTexts([question.params, question.effectiveParams]).map(([text]) => text))
  const masks = [...shownTexts].filter(isWholeMask)
  const isEditedMask = (text: string): boolean =>
    !isWholeMask(text) && masks.some((mask) => /<redacted\b|\bredacted>/.test(text) || isTypedInto(text, mask))
  const findFault = (text: string): string | undefined => {
    if (shownTexts.has(text)) return undefined
    if (text.includes(lostValueMask) || isTypedInto(text, lostValueMask))
      return "this value was not kept, because it may be a secret: type it again, in place of the whole mask"
    return isEditedMask(text)
      ? "this value contains the mask of a secret: leave the mask exactly as it was, or replace all of it"
      : undefined
  }
  return listTexts(findEditInAnswer(question, answer)).flatMap(([text, path]) => {
    const message = findFault(text)
    return message === undefined ? [] : [{ pointer: `/params${toJsonPointer(path)}`, message }]
  })
}

/** The faults with which a call would run with other values than the person meant, although its schema accepts them. */
export const findLostEdits = (question: Question, answer: unknown): Issues => [
  ...findMisplacedEdits(question, answer),
  ...findEditedMasks(question, answer)
]

/** Throws if Effect cannot import the JSON Schema. */
const makeSchemaChecker = (schema: unknown): ((json: unknown) => Issues) => {
  const document = JsonSchema.fromSchemaDraft2020_12(schema as JsonSchema.JsonSchema)
  const imported = SchemaRepresentation.fromJsonSchemaDocument(document, {
    // JSON Schema drops a pattern's flags, and a pattern from an MCP server may take forever to match
    patterns: "ignore",
    // without their patterns, several alternatives may match
    onEnter: ({ oneOf, ...rest }) => (oneOf === undefined ? rest : { anyOf: oneOf, ...rest })
  })
  const decode = Schema.decodeUnknownResult(imported as Schema.Codec<unknown>, { errors: "all" })
  return (json) => Result.match(decode(json), { onSuccess: () => [], onFailure: codec.issuesOfSchemaError })
}

/**
 * The faults that the JSON Schema in the question finds in an edit. That schema only approximates the tool's, so we
 * skip a pointer at which it also refuses the parameters that the tool has accepted, such as a masked secret.
 */
const findEditIssues = (question: Question, answer: unknown): Issues => {
  const edit = findEditInAnswer(question, answer)
  const $defs = definitionsOf(question)
  if (edit === undefined || !(editDefinitionName in $defs)) return []
  const issuesOrThrown = Result.try(() => {
    const issuesOf = makeSchemaChecker({ $ref: `#/$defs/${editDefinitionName}`, $defs })
    const toleratedPointers = new Set(issuesOf(question.params).map(({ pointer }) => pointer))
    return issuesOf(edit).flatMap(({ message, pointer }) =>
      toleratedPointers.has(pointer) || isLongInteger(edit, pointer) ? [] : [{ pointer: `/params${pointer}`, message }]
    )
  })
  return Result.getOrElse(issuesOrThrown, () => [])
}

/** A stored answer holds a long integer as text, which only the tool's own schema can judge. */
const isLongInteger = (json: unknown, pointer: string): boolean => {
  const tokens = pointer.split("/").slice(1).map(JsonPointer.unescapeToken)
  const leaf = tokens.reduce((parent, token) => (Object(parent) as Record<string, unknown>)[token], json)
  return typeof leaf === "string" && /^-?\d{16,}$/.test(leaf)
}

/** The faults that a JSON Schema finds in a value. Finds none if Effect cannot import that schema. */
export const findJsonSchemaIssues = (schema: unknown, json: unknown): Issues => {
  const issuesOrThrown = Result.try(() => makeSchemaChecker(schema)(json))
  return Result.getOrElse(issuesOrThrown, (): Issues => []).flatMap(({ message, pointer }) =>
    isLongInteger(json, pointer) ? [] : [{ message, pointer }]
  )
}

/** The faults that the JSON Schema in the question finds in an answer, apart from an edit. */
export const findAnswerSchemaIssues = ({ kind, schema }: Question, answer: unknown): Issues =>
  findJsonSchemaIssues(schema, kind === "approval" && isRecord(answer) ? Struct.omit(answer, ["params"]) : answer)

/** The faults of an answer that its question alone reveals. The schema of the tool may find more. */
export const findAnswerIssues = (question: Question, answer: unknown): Issues =>
  question.kind === "approval" ? [...findLostEdits(question, answer), ...findEditIssues(question, answer)] : []
