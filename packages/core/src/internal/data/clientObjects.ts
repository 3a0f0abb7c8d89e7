/**
 * Says what a model, a page and the log may read of a client's error or response. These objects lead to their request,
 * whose credentials can have any name. So we list the fields that stay, and not those that are secret.
 *
 * Each field keeps its place, so that a stored program still finds `error.response.status` after a restart. Every
 * function here throws if its value refuses to be read.
 */
import { isObject } from "effect/Predicate"

type Fields = { readonly [name: string]: unknown }

const isPlainObject = (object: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(object)
  // an object of another realm has another `Object.prototype`
  return prototype === null || (Object.getPrototypeOf(prototype) === null && "hasOwnProperty" in (prototype as object))
}

const isInstance = (u: unknown): boolean => isObject(u) && !isPlainObject(u)

export const readStatus = ({ status, statusCode }: Fields): number | undefined => {
  if (typeof status === "number") return status
  return typeof statusCode === "number" ? statusCode : undefined
}

/** Recognises a response of `fetch`, axios, got or Effect. Plain data never counts, whatever its keys are. */
export const isResponse = (u: unknown): u is Fields => {
  if (!isObject(u) || !("headers" in u) || u instanceof Error || readStatus(u) === undefined) return false
  const { arrayBuffer, config, req, request } = u
  return isInstance(request ?? req) || typeof arrayBuffer === "function" || isInstance(Object(config).headers)
}

/** A request, its settings, or a response that leads to them. */
const isHttpMessage = (u: unknown): boolean => {
  if (!isObject(u)) return false
  if (isObject(u["headers"]))
    return ["method", "url", "baseURL", "host", "auth", "config", "request"].some((name) => name in u)
  return (
    /^(get|head|post|put|patch|delete)$/i.test(typeof u["method"] === "string" ? u["method"] : "") &&
    ("url" in u || "uri" in u)
  )
}

const isMadeInDependency = ({ stack }: Error): boolean => {
  const frame = /^ +at .*/m.exec(String(stack))?.[0] ?? ""
  return frame.includes("node_modules") && !frame.includes("@toolscope")
}

/** A library's error has a class of its own. Bundles hide where it was made, so its request gives it away too. */
const isLibraryError = (error: Error & Fields): boolean => {
  if (error.constructor === Error || "_tag" in error) return false
  const { config, headers, options, request, responseHeaders } = error
  return (
    isMadeInDependency(error) || isObject(headers ?? responseHeaders) || [config, options, request].some(isHttpMessage)
  )
}

const labels = [
  ...["_tag", "name", "message", "status", "statusCode"],
  ...["code", "type", "errno", "sqlState", "decline_code", "exitCode", "responseCode", "constraint"]
]

const bodies = ["data", "body", "responseBody", "error", "detail"]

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

const pick = (fields: Fields, names: ReadonlyArray<string>, keeps: (value: unknown) => boolean): Fields =>
  Object.fromEntries(names.filter((name) => keeps(fields[name])).map((name) => [name, fields[name]]))

const isLabel = (u: unknown): boolean => typeof u === "string" || typeof u === "number"

const isBody = (u: unknown): boolean => u !== undefined && typeof u !== "function" && !isInstance(u)

/** The status and the whole body of a response that a tool has returned. */
export const statusAndBody = (response: Fields): Fields => ({
  ...pick(response, ["status", "statusCode"], isLabel),
  ...pick(response, ["data", "body"], (body) => isBody(body) || ArrayBuffer.isView(body))
})

const labelsAndBody = (fields: Fields): Fields => {
  const kept = Object.entries(pick(fields, bodies, isBody)).map(([name, body]) => [name, limitBody(body)] as const)
  return { ...pick(fields, labels, isLabel), ...Object.fromEntries(kept) }
}

const essentials = (error: Fields): Fields => {
  const { $metadata, response } = error
  return {
    ...labelsAndBody(error),
    ...(isObject($metadata) && { $metadata: pick($metadata, ["httpStatusCode"], isLabel) }),
    ...(isObject(response) && { response: labelsAndBody(response) }),
    ...pick(error, ["cause", "errors"], (cause) => cause !== undefined)
  }
}

/** The fields of an error that may be read. Pass the objects among them to {@link readablePart}. */
export const readableFields = (error: Error): Fields => {
  const fields = error as Error & Fields
  return isLibraryError(fields) ? essentials(fields) : fields
}

/** Reduces an object inside an error, unless it is plain data or a data type of Effect. */
export const readablePart = (object: object): object => {
  const fields = object as Fields
  const isEffectData = "_tag" in fields || ("pipe" in fields && !("emit" in fields))
  if ((isPlainObject(fields) || isEffectData) && !isHttpMessage(fields)) return fields
  // the body of a request is not the service's
  const isAnswer = (readStatus(fields) ?? fields["message"]) !== undefined
  return isAnswer ? essentials(fields) : pick(fields, labels, isLabel)
}
