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
  isClassInstance,
  isLibraryError,
  isPlainObject,
  isResponse,
  readStatus
} from "./clientShapes.ts"

/** The fields that identify an error. They stay only if they hold a string or a number. */
const labelFieldNames = [
  ...["_tag", "name", "message", "status", "statusCode"],
  ...["code", "type", "errno", "sqlState", "decline_code", "exitCode", "responseCode", "constraint"],
  ...["hint", "position", "column", "param"]
]

export const bodyFieldNames = ["data", "body", "responseBody", "error", "detail"]

/** In characters of JSON. */
const maxErrorBodyLength = 2_000

const limitBody = (body: unknown): unknown => {
  try {
    const text = typeof body === "string" ? body : JSON.stringify(body)
    return text.length <= maxErrorBodyLength ? body : `${text.slice(0, maxErrorBodyLength).toWellFormed()}…`
  } catch {
    // Drop a body that cannot be written as JSON, because it has not come from a service.
    return undefined
  }
}

export const pick = (fields: Fields, names: ReadonlyArray<string>, predicate: (value: unknown) => boolean): Fields =>
  Object.fromEntries(names.filter((name) => predicate(fields[name])).map((name) => [name, fields[name]]))

export const isStringOrNumber = (u: unknown): boolean => typeof u === "string" || typeof u === "number"

export const isBody = (u: unknown): boolean => u !== undefined && typeof u !== "function" && !isClassInstance(u)

/** The status and the whole body of a response that a tool has returned. */
export const statusAndBody = (response: Fields): Fields => ({
  ...pick(response, ["status", "statusCode"], isStringOrNumber),
  ...pick(response, ["data", "body"], (body) => isBody(body) || ArrayBuffer.isView(body))
})

const labelsAndBody = (fields: Fields): Fields => {
  const limitedBodies = Object.entries(pick(fields, bodyFieldNames, isBody)).map(
    ([name, body]) => [name, limitBody(body)] as const
  )
  return { ...pick(fields, labelFieldNames, isStringOrNumber), ...Object.fromEntries(limitedBodies) }
}

export const essentialFields = (error: Fields): Fields => {
  const { $metadata, response } = error
  return {
    ...labelsAndBody(error),
    ...(isObject($metadata) && { $metadata: pick($metadata, ["httpStatusCode"], isStringOrNumber) }),
    ...(isObject(response) && { response: labelsAndBody(response) }),
    ...pick(error, ["cause", "errors"], (cause) => cause !== undefined)
  }
}

/** The fields of an error that may be read. Pass the objects among them to {@link readablePart}. */
export const readableFields = (error: object): Fields =>
  isLibraryError(error) ? essentialFields(error) : (error as Fields)

/** Reduces an object inside an error, unless it is plain data or a data type of Effect. */
export const readablePart = (object: object): object => {
  const fields = object as Fields
  if (isResponse(object)) return essentialFields(object)
  const isEffectData = "_tag" in fields || ("pipe" in fields && !("emit" in fields))
  if ((isPlainObject(fields) || isEffectData) && !isHttpMessage(fields)) return fields
  // Keep a body only if the object looks like an answer. The body of a request does not come from the service.
  const isAnswer = (readStatus(fields) ?? fields["message"]) !== undefined
  return isAnswer ? essentialFields(fields) : pick(fields, labelFieldNames, isStringOrNumber)
}
