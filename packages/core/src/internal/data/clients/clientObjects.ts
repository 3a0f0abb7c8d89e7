/**
 * Says what a model and a page may read of a client's error or response. These objects lead to their request,
 * whose credentials can have any name. So we list the fields that stay, and not those that are secret.
 *
 * Every function here throws if its value refuses to be read.
 */
import { isObject } from "effect/Predicate"
import {
  type Fields,
  isHttpMessage,
  isInstance,
  isLibraryError,
  isPlainObject,
  isResponse,
  readStatus
} from "./clientShapes.ts"

const labels = [
  ...["_tag", "name", "message", "status", "statusCode"],
  ...["code", "type", "errno", "sqlState", "decline_code", "exitCode", "responseCode", "constraint"],
  ...["hint", "position", "column", "param"]
]

export const bodies = ["data", "body", "responseBody", "error", "detail"]

/** In characters of JSON. */
const maxErrorBody = 2_000

const limitBody = (body: unknown): unknown => {
  try {
    const text = typeof body === "string" ? body : JSON.stringify(body)
    return text.length <= maxErrorBody ? body : `${text.slice(0, maxErrorBody).toWellFormed()}…`
  } catch {
    // a body that is no JSON has not come from a service
    return undefined
  }
}

export const pick = (fields: Fields, names: ReadonlyArray<string>, keeps: (value: unknown) => boolean): Fields =>
  Object.fromEntries(names.filter((name) => keeps(fields[name])).map((name) => [name, fields[name]]))

export const isLabel = (u: unknown): boolean => typeof u === "string" || typeof u === "number"

export const isBody = (u: unknown): boolean => u !== undefined && typeof u !== "function" && !isInstance(u)

/** The status and the whole body of a response that a tool has returned. */
export const statusAndBody = (response: Fields): Fields => ({
  ...pick(response, ["status", "statusCode"], isLabel),
  ...pick(response, ["data", "body"], (body) => isBody(body) || ArrayBuffer.isView(body))
})

const labelsAndBody = (fields: Fields): Fields => {
  const kept = Object.entries(pick(fields, bodies, isBody)).map(([name, body]) => [name, limitBody(body)] as const)
  return { ...pick(fields, labels, isLabel), ...Object.fromEntries(kept) }
}

export const essentials = (error: Fields): Fields => {
  const { $metadata, response } = error
  return {
    ...labelsAndBody(error),
    ...(isObject($metadata) && { $metadata: pick($metadata, ["httpStatusCode"], isLabel) }),
    ...(isObject(response) && { response: labelsAndBody(response) }),
    ...pick(error, ["cause", "errors"], (cause) => cause !== undefined)
  }
}

/** The fields of an error that may be read. Pass the objects among them to {@link readablePart}. */
export const readableFields = (error: object): Fields => (isLibraryError(error) ? essentials(error) : (error as Fields))

/** Reduces an object inside an error, unless it is plain data or a data type of Effect. */
export const readablePart = (object: object): object => {
  const fields = object as Fields
  if (isResponse(object)) return essentials(object)
  const isEffectData = "_tag" in fields || ("pipe" in fields && !("emit" in fields))
  if ((isPlainObject(fields) || isEffectData) && !isHttpMessage(fields)) return fields
  // the body of a request is not the service's
  const isAnswer = (readStatus(fields) ?? fields["message"]) !== undefined
  return isAnswer ? essentials(fields) : pick(fields, labels, isLabel)
}
