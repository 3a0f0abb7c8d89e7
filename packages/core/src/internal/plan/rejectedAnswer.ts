/**
 * Masks an answer that a schema has rejected, so that people can be shown it. The mask of a schema cannot do this,
 * because it takes an invalid secret for no member of its union, and leaves it alone.
 */
import type { Json } from "effect/Schema"
import { isRecord, toJsonPointer } from "../data/json/json.ts"
import { isRedactionMask } from "./edit.ts"
import type { Issues } from "../tool/approvalAnswer.ts"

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

/** Keeps a value only where `shown` has one without a mask. */
const keepPublicValues = (json: Json, shown: Json | undefined, hide: Hide, path: ReadonlyArray<string> = []): Json => {
  if (isContainer(json)) {
    const keep = (key: string, value: Json): Json =>
      keepPublicValues(value, isContainer(shown) && Object.hasOwn(shown, key) ? shown[key] : undefined, hide, [
        ...path,
        key
      ])
    const entries = Object.entries(json).map(([key, value]) => [key, keep(key, value)] as const)
    return Array.isArray(json) ? entries.map(([, value]) => value) : Object.fromEntries(entries)
  }
  const isPublic = shown !== undefined && shown !== null && !isContainer(shown) && !isRedactionMask(shown)
  if (isPublic || isRedactionMask(json)) return json
  hide(path, json)
  return mask
}

/** `planned` are the parameters of a call that may hold secrets, and `shown` is their masked form. */
export const hideSecretsOfEdit = ({ issues, values }: RejectedAnswer, planned: Json, shown: Json): RejectedAnswer => {
  const secrets: Array<string> = []
  const hiddenPointers = new Set<string>()
  const addSecret: Hide = (_, value) => {
    const text = typeof value === "string" ? value : JSON.stringify(value)
    if (value !== null && text !== "") secrets.push(text, JSON.stringify(text).slice(1, -1))
  }
  keepPublicValues(planned, shown, addSecret)
  const masked = keepPublicValues(values, shown, (path, value) => {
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
