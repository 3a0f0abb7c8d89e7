/**
 * Turns the text that a person typed into an answer, guided by the JSON Schema of the question. Pure. The schema itself checks the answer later.
 */
import { type Question } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { isObject } from "effect/Predicate"
import * as Result from "effect/Result"

/** One of the forms that an answer may have. */
interface Alternative {
  /** `undefined` allows any type. */
  readonly type: string | undefined
  readonly values: ReadonlyArray<unknown> | undefined
  readonly schema?: Json
}

type Json = Readonly<Record<string, unknown>>

const maxDepth = 8

const alternatives = (schema: unknown, defs: Json, depth = 0): ReadonlyArray<Alternative> => {
  const anything = [{ type: undefined, values: undefined }]
  if (typeof schema !== "object" || schema === null || depth > maxDepth) return anything
  const { $ref, anyOf, const: only, enum: values, oneOf, type } = schema as Json
  if (typeof $ref === "string") return alternatives(defs[$ref.replace(/^.*\//, "")], defs, depth + 1)
  const several = anyOf ?? oneOf
  if (Array.isArray(several)) return several.flatMap((one) => alternatives(one, defs, depth + 1))
  const allowed = Array.isArray(values) ? (values as ReadonlyArray<unknown>) : only === undefined ? undefined : [only]
  if (allowed !== undefined) return allowed.map((value) => ({ type: typeOf(value), values: [value] }))
  const types: ReadonlyArray<unknown> = Array.isArray(type) ? type : [type]
  return types.map((one) => ({
    type: typeof one === "string" ? one : undefined,
    values: undefined,
    schema: schema as Json
  }))
}

const typeOf = (value: unknown): string =>
  value === null ? "null" : Array.isArray(value) ? "array" : typeof value === "object" ? "object" : typeof value

const ofQuestion = ({ schema }: Question.Question): ReadonlyArray<Alternative> =>
  alternatives(schema, ((schema as Json | null)?.$defs as Json | undefined) ?? {})

const takes = (all: ReadonlyArray<Alternative>, value: unknown): boolean =>
  all.some(({ type, values }) => {
    if (values !== undefined) return values.includes(value)
    return type === undefined || type === typeOf(value) || (type === "integer" && Number.isInteger(value))
  })

const yes = /^(y|yes)$/i
const no = /^(n|no)$/i

/** Reads JSON, or plain text if the question wants text. `y` and `n` answer a yes-or-no question. */
export const read = (question: Question.Question, line: string): Result.Result<unknown, string> =>
  // a mailbox holds only JSON, so a long integer travels as text, and the schema of the question takes it back
  Result.map(readExactly(question, line.trim()), ExactJson.toJson)

const readExactly = (question: Question.Question, text: string): Result.Result<unknown, string> => {
  if (question.kind === "approval") return readApproval(question, text)
  const all = ofQuestion(question)
  const said = yes.test(text) ? true : no.test(text) ? false : undefined
  if (said !== undefined && !takes(all, text) && takes(all, said)) return Result.succeed(said)
  const json = parse(text)
  if (Result.isSuccess(json) && takes(all, json.success)) return json
  if (all.some(({ type }) => type === undefined || type === "string")) return Result.succeed(text)
  const wanted = `answer with ${hint(question)}`
  const isStructure = all.some(({ type }) => type === "object" || type === "array")
  return Result.mapError(json, (why) => (isStructure ? `not valid JSON (${why}); ${wanted}` : wanted))
}

/** Reads `y`, `y` with changes, `n`, `n` with a reason, or the whole answer as JSON. */
const readApproval = (question: Question.Question, text: string): Result.Result<unknown, string> => {
  if (yes.test(text)) return Result.succeed(true)
  if (no.test(text)) return Result.succeed(false)
  const refused = /^(?:n|no)\b[\s,:;-]*(.+)$/i.exec(text)
  if (refused !== null) return Result.succeed({ approved: false, reason: refused[1] })
  const [, changes] = /^(?:y|yes)\s*(\{.*)$/is.exec(text) ?? []
  if (changes === undefined) return Result.mapError(parseExactly(text), () => `answer with ${hint(question)}`)
  const { params } = question
  return Result.mapBoth(parseExactly(changes), {
    onFailure: (why) => `the changes after y are not valid JSON (${why})`,
    // a parameter that the person does not mention must not fall back to its default
    onSuccess: (changed) => ({
      approved: true,
      params: { ...(isObject(params) ? params : {}), ...(changed as object) }
    })
  })
}

/** An integer that a number cannot hold becomes text, so that an edit loses no digit. */
const parseExactly = (text: string): Result.Result<unknown, string> =>
  Result.flatMap(parse(text), () =>
    parse(JSON.stringify(ExactJson.parse(text), (_, u: unknown) => (typeof u === "bigint" ? String(u) : u)))
  )

const parse = (text: string): Result.Result<unknown, string> => {
  try {
    return Result.succeed(ExactJson.parse(text))
  } catch (error) {
    return Result.fail(error instanceof Error ? error.message : String(error))
  }
}

/** Describes the possible answers in words. */
export const hint = (question: Question.Question): string => {
  if (question.kind === "approval") return "y or n; you may add a reason after n"
  const all = ofQuestion(question)
  const values = all.flatMap(({ values }) => values ?? [])
  // the schema of a number also allows `NaN` and the infinities as text, which we do not mention
  const number = all.find(({ type, values }) => type === "number" && values === undefined)
  if (number !== undefined) return inWords(number)
  const parts = [
    ...(values.length > 0
      ? [`one of ${values.map((value) => (typeof value === "string" ? value : JSON.stringify(value))).join(", ")}`]
      : []),
    ...all.filter(({ values }) => values === undefined).map(inWords)
  ]
  return [...new Set(parts)].join(", or ")
}

const inWords = ({ schema = {}, type }: Alternative): string => {
  if (type === undefined) return "text, or JSON"
  const plain = words[type] ?? "JSON"
  if (type === "number" || type === "integer") return plain + rangeOf(schema)
  if (type === "string" && typeof schema.format === "string") return `${plain} (${schema.format})`
  const fields = type === "object" ? fieldsOf(schema) : []
  return fields.length > 0 ? `a JSON object with ${fields.join(", ")}` : plain
}

const rangeOf = ({ maximum, minimum }: Json): string => {
  // schemas of integers state the limits of the type itself, which help nobody
  const [from, to] = [minimum, maximum].map((n) =>
    typeof n === "number" && Math.abs(n) < Number.MAX_SAFE_INTEGER ? n : undefined
  )
  if (from === undefined) return to === undefined ? "" : ` of at most ${to}`
  return to === undefined ? ` of at least ${from}` : ` from ${from} to ${to}`
}

const fieldsOf = ({ properties, required }: Json): ReadonlyArray<string> =>
  Object.keys(properties ?? {}).map((name) =>
    Array.isArray(required) && required.includes(name) ? name : `${name} (optional)`
  )

const words: { readonly [type: string]: string } = {
  string: "text",
  number: "a number",
  integer: "a whole number",
  boolean: "y or n",
  null: "null",
  array: "a list, as JSON",
  object: "an object, as JSON"
}
