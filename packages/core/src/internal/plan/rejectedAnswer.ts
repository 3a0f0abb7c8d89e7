/**
 * Masks an answer that a schema has rejected, so that people can be shown it. The mask of a schema is not enough,
 * because a secret may stand under a misspelt name.
 */
import type { Json } from "effect/Schema"
import { type AnySchema, maskInvalidValue } from "../data/json/codec.ts"
import { hideWriteOnlyValues } from "../data/secrets/shownParameters.ts"
import { isRecord, toJsonPointer } from "../data/json/json.ts"
import { isRedactionMask } from "./edit.ts"
import { type Issues, lostValueMask } from "../tool/approvalAnswer.ts"

export interface RejectedAnswer {
  /** The answer to a question, or the `params` of an approval. */
  readonly values: Json
  /** The pointers are relative to the whole answer. */
  readonly issues: Issues
}

const mask = "<redacted>"

const secretIssue = "its schema rejects this value. The reason is not shown, because it may quote a secret"

export const hideWholeAnswer = ({ issues }: RejectedAnswer): RejectedAnswer => ({
  values: mask,
  issues: issues.map(({ pointer }) => ({ pointer, message: secretIssue }))
})

type Hide = (path: ReadonlyArray<string>, value: Json) => void

const isContainer = (json: unknown): json is Readonly<Record<string, Json>> => isRecord(json) || Array.isArray(json)

const childOf = (json: Json | undefined, key: string): Json | undefined =>
  isContainer(json) && Object.hasOwn(json, key) ? json[key] : undefined

/** Keeps a changed value only where `shown` has one without a mask, and the schema has left it alone in `masked`. */
const keepPublicValues = (
  json: Json,
  shown: Json | undefined,
  masked: Json | undefined,
  hide: Hide,
  path: ReadonlyArray<string> = []
): Json => {
  if (isContainer(json)) {
    const keep = (key: string, value: Json): Json =>
      keepPublicValues(value, childOf(shown, key), childOf(masked, key), hide, [...path, key])
    const entries = Object.entries(json).map(([key, value]) => [key, keep(key, value)] as const)
    return Array.isArray(json) ? entries.map(([, value]) => value) : Object.fromEntries(entries)
  }
  const wasPublic = shown !== undefined && shown !== null && !isContainer(shown) && !isRedactionMask(shown)
  if (json === null || json === shown || (wasPublic && json === masked) || isRedactionMask(json)) return json
  hide(path, json)
  return lostValueMask
}

/** `planned` are the parameters of a call that may hold secrets, and `shown` is their masked form. */
export const hideSecretsOfEdit = (
  { issues, values }: RejectedAnswer,
  parameters: AnySchema,
  planned: Json,
  shown: Json
): RejectedAnswer => {
  const secrets: Array<string> = []
  const hiddenPointers = new Set<string>()
  const addSecret: Hide = (_, value) => {
    const text = typeof value === "string" ? value : JSON.stringify(value)
    if (text !== "") secrets.push(text, JSON.stringify(text).slice(1, -1))
  }
  keepPublicValues(planned, shown, shown, addSecret)
  const maskedBySchema = hideWriteOnlyValues(parameters, maskInvalidValue(parameters, values) as Json)
  const masked = keepPublicValues(values, shown, maskedBySchema, (path, value) => {
    addSecret(path, value)
    hiddenPointers.add(`/params${toJsonPointer(path)}`)
  })
  const mayQuoteSecret = ({ message, pointer }: Issues[number]): boolean =>
    hiddenPointers.has(pointer) || secrets.some((secret) => message.includes(secret))
  return {
    values: masked,
    issues: issues.map((issue) => (mayQuoteSecret(issue) ? { ...issue, message: secretIssue } : issue))
  }
}
