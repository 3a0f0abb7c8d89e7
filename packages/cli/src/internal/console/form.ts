/**
 * Makes a form from a JSON Schema, and reads it back. A field that comes back as it was shown keeps its value, so masks,
 * invisible characters and long numbers survive an edit of another field.
 */
import type { Json, Question } from "@toolscope/core/Format"
import type { Rejection, WriteWait } from "@toolscope/core/internal/shared/inbox"
import { escape } from "@toolscope/support/text"
import { type Markup, markup } from "@toolscope/trace/internal/shared/story"
import { isObject } from "effect/Predicate"
import * as Result from "effect/Result"
import { labelOfPath, pathOfIssue } from "../sessions/rejections.ts"
import { type Choices, optionsOf, Problem } from "./parts.ts"

type Fields = { readonly [key: string]: Json | undefined }

export interface Field {
  readonly path: ReadonlyArray<string>
  /** `json` is for everything that has no simpler input, and `choice` holds JSON too. */
  readonly kind: "text" | "number" | "choice" | "json"
  readonly isInteger: boolean
  readonly choices: Choices
  readonly hint: string
  readonly isRequired: boolean
  readonly value: Json | undefined
}

const fieldsIn = (json: unknown): Fields => (isObject(json) ? (json as Fields) : {})
const own = (json: unknown, key: string) => (Object.hasOwn(fieldsIn(json), key) ? fieldsIn(json)[key] : undefined)
const listIn = (json: Json | undefined): ReadonlyArray<Json> => (Array.isArray(json) ? json : [])

/** Follows references, and sees through a union with `null`. `hops` ends a circle. */
const resolve = (schema: Json | undefined, root: Json, hops = 8): Fields => {
  const { $ref, anyOf, ...rest } = fieldsIn(schema)
  const [only, ...others] = listIn(anyOf).filter((one) => fieldsIn(one)["type"] !== "null")
  const next = typeof $ref === "string" ? own(own(root, "$defs"), $ref.replace("#/$defs/", "")) : undefined
  const inner = next ?? (others.length === 0 ? only : undefined)
  if (inner === undefined || hops === 0) return fieldsIn(schema)
  return { ...resolve(inner, root, hops - 1), ...rest }
}

const wordsOf = (value: Json): string => {
  if (value === true) return "Yes"
  if (value === false) return "No"
  return typeof value === "string" ? value : JSON.stringify(value)
}

/** The current value stays a choice, even if the schema does not list it. */
const choicesOf = (allowed: ReadonlyArray<Json>, value: Json | undefined): Choices => {
  if (allowed.length === 0) return []
  const values = value === undefined ? allowed : [...allowed, value]
  return [...new Map(values.map((one) => [escape(JSON.stringify(one)), wordsOf(one)]))]
}

const kindOf = (type: Json | undefined, choices: Choices, value: Json | undefined): Field["kind"] => {
  if (choices.length > 0) return "choice"
  if (type === "number" || type === "integer") return "number"
  if (type !== "string") return "json"
  // a text shows its invisible characters as codes, and only JSON reads those back
  if (typeof value === "string" && escape(value) !== value) return "json"
  return "text"
}

const maxDepth = 3

/** The inputs for a value of `schema`, whose references point into `root`. */
export const fieldsOf = (
  schema: Json | undefined,
  root: Json,
  value: Json | undefined,
  path: ReadonlyArray<string> = [],
  isRequired = true
): ReadonlyArray<Field> => {
  const { description, enum: listed, format, properties, required, type } = resolve(schema, root)
  const names = Object.keys(fieldsIn(properties))
  if (names.length > 0 && path.length < maxDepth && (isObject(value) || (value === undefined && isRequired)))
    return names.flatMap((name) =>
      fieldsOf(own(properties, name), root, own(value, name), [...path, name], listIn(required).includes(name))
    )
  const choices = choicesOf(type === "boolean" ? [true, false] : listIn(listed), value)
  const hint = [description, format].filter((text) => typeof text === "string").join(", ")
  return [{ path, kind: kindOf(type, choices, value), isInteger: type === "integer", choices, hint, isRequired, value }]
}

const shownOf = ({ kind, value }: Field): string => {
  if (value === undefined || (value === null && (kind === "text" || kind === "number"))) return ""
  if (typeof value === "string" && (kind === "text" || kind === "number")) return escape(value)
  return escape(JSON.stringify(value, null, kind === "json" ? 2 : 0))
}

const labelOf = ({ path }: Field): string => labelOfPath(path)

/** The names of the inputs that these issues are about. */
export const inputsAtFault = (question: Question, issues: Rejection["issues"]): ReadonlyArray<string> => {
  const paths = issues.map(({ pointer }) => pathOfIssue(question, pointer))
  return formOf(question).flatMap((field, i) =>
    paths.some((path) => field.path.every((name, depth) => name === path[depth])) ? [`f${i}`] : []
  )
}

/** A question accepts a mask as any other text, so a hidden answer leaves its field empty. An approval refuses the mask. */
const withRejectedValue = (field: Field, { kind }: Question, { values }: Rejection): Field =>
  kind === "question" && values === "<redacted>"
    ? field
    : { ...field, value: field.path.reduce<Json | undefined>(own, values) }

/** After a rejection, the inputs hold the rejected values. The next click must not send the planned ones in their place. */
export const inputsOf = (question: Question, rejection: Rejection | undefined): ReadonlyArray<Markup> =>
  inputsOfFields(
    formOf(question).map((planned) =>
      rejection === undefined ? planned : withRejectedValue(planned, question, rejection)
    ),
    inputsAtFault(question, rejection?.issues ?? [])
  )

export const inputsOfFields = (
  fields: ReadonlyArray<Field>,
  atFault: ReadonlyArray<string> = []
): ReadonlyArray<Markup> =>
  fields.map((field, i) => {
    const { choices, hint, isRequired, kind } = field
    const shown = shownOf(field)
    const attributes = markup`name="f${i}"${atFault.includes(`f${i}`) && markup` aria-invalid="true"`}`
    const none: Choices = !isRequired || !choices.some(([one]) => one === shown) ? [["", ""]] : []
    const hints = [hint, kind === "json" && "as JSON", !isRequired && "optional"].filter(Boolean).join(", ")
    const rows = Math.min(12, shown.split("\n").length + Math.floor(shown.length / 80))
    // a browser drops the first line break of a textarea
    const input =
      kind === "choice"
        ? markup`<select ${attributes}>${optionsOf([...none, ...choices], shown)}</select>`
        : markup`<textarea ${attributes} rows="${rows}"${!shown.includes("\n") && markup` data-one-line`} spellcheck="false">${"\n"}${shown}</textarea>`
    return markup`<label><span>${labelOf(field)} <small>${hints}</small></span>${input}</label>`
  })

/** JavaScript would round an integer this long, so it travels as text, as in a mailbox. */
const parse = (text: string): Json =>
  JSON.parse(text, (_, value: unknown, context?: { readonly source?: string }) =>
    typeof value === "number" && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source ?? "")
      ? context!.source
      : value
  ) as Json

const read = (field: Field, text: string): Result.Result<Json | undefined, string> => {
  const { isInteger, isRequired, kind } = field
  const isEmpty = (kind === "text" ? text : text.trim()) === ""
  if (isEmpty && !isRequired) return Result.succeed(undefined)
  if (kind === "text") return Result.succeed(text)
  if (isEmpty) return Result.fail(`${labelOf(field)} needs a value.`)
  // many people write a thousand as "1.000", which JSON reads as 1
  const numberPattern = isInteger ? /^-?(0|[1-9]\d*)$/ : /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d{1,2})?$/i
  if (kind === "number" && !numberPattern.test(text.trim()))
    return Result.fail(
      `${labelOf(field)} must be ${isInteger ? "a whole number such as 12" : "a number such as 12.5"}.`
    )
  const [, whole, group] = (kind === "number" && /^(-?[1-9]\d{0,2})\.(\d{3})$/.exec(text.trim())) || []
  if (whole !== undefined)
    return Result.fail(
      `${labelOf(field)} is ambiguous: write ${whole}${group}, or ${whole}.${group}0 if the point begins the decimals.`
    )
  return Result.try({ try: () => parse(text), catch: () => `${labelOf(field)} is not valid JSON.` })
}

const withValue = (
  json: Json | undefined,
  [name, ...rest]: Field["path"],
  value: Json | undefined
): Json | undefined => {
  if (name === undefined) return value
  const changed = { ...fieldsIn(json), [name]: withValue(own(json, name), rest, value) }
  return Object.fromEntries(Object.entries(changed).filter(([, one]) => one !== undefined)) as Json
}

/** Applies the filled form to `value`. Returns `value` itself if nothing was changed. */
export const filled = (
  fields: ReadonlyArray<Field>,
  value: Json | undefined,
  form: { readonly [name: string]: string | undefined }
): Result.Result<Json | undefined, Problem> =>
  Result.gen(function* () {
    let result = value
    for (const [i, field] of fields.entries()) {
      const text = form[`f${i}`] ?? shownOf(field)
      if (text === shownOf(field) && (field.value !== undefined || !field.isRequired)) continue
      const toProblem = (message: string) => new Problem({ status: 400, message, fields: [`f${i}`] })
      result = withValue(result, field.path, yield* Result.mapError(read(field, text), toProblem))
    }
    return result
  })

/** The form of the result that a job waits for. */
export const resultFormOf = ({ schema = {} }: WriteWait): ReadonlyArray<Field> =>
  fieldsOf(schema, schema, undefined, ["result"])

/** The form of a question, or of the parameters of an approval. An inline Effect has no parameters to edit. */
export const formOf = (question: Pick<Question, "kind" | "params" | "schema">): ReadonlyArray<Field> => {
  const { kind, params, schema } = question
  if (kind === "question") return fieldsOf(schema, schema, undefined)
  const edit = listIn(own(schema, "anyOf")).flatMap((one) => own(own(one, "properties"), "params") ?? [])[0]
  return edit === undefined ? [] : fieldsOf(edit, schema, params)
}
