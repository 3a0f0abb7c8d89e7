/**
 * Knows where clients, such as HTTP libraries and SDKs, keep the facts of an error or a response. `evidence.ts` judges those facts, and `clientObjects.ts`
 * decides who may read them. Every function here throws if its value refuses to be read.
 */
import { isObject, isObjectKeyword } from "effect/Predicate"

export type Fields = { readonly [name: string]: unknown }

/**
 * The log adds these keys to what it stores of a client's object. A replay could not recognise it otherwise, because
 * the class and the request are gone.
 */
export const clientMarkKeys = { error: "~libraryError", response: "~libraryResponse", resent: "~resent" } as const

export const isPlainObject = (object: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(object)
  // an object of another realm has another `Object.prototype`
  return prototype === null || (Object.getPrototypeOf(prototype) === null && "hasOwnProperty" in (prototype as object))
}

export const isClassInstance = (u: unknown): boolean => isObject(u) && !isPlainObject(u)

const readPath = (u: unknown, ...path: ReadonlyArray<string>): unknown =>
  path.reduce((current, name) => (isObjectKeyword(current) ? (current as Fields)[name] : undefined), u)

const causeFieldNames = [
  "message",
  "reason",
  "cause",
  "error",
  "errors",
  "response",
  "detail",
  "originalError",
  "$metadata"
]

/** An error, its causes and their texts. */
export const listCauses = (error: unknown): ReadonlyArray<unknown> => {
  const chain = new Set([error])
  for (const current of chain) {
    if (chain.size > 200) break
    if (Array.isArray(current)) for (const item of current) chain.add(item)
    if (!isObject(current)) continue
    for (const name of causeFieldNames) chain.add(current[name])
    if (current["_tag"] === "ReturnedFailure" || current["_tag"] === "ReturnedLoss") chain.add(current["value"])
    for (const value of Object.values(current)) if (value instanceof Error) chain.add(value)
  }
  return [...chain]
}

/** The status of a response. */
export const readStatus = ({ status, statusCode }: Fields): number | undefined => {
  if (typeof status === "number") return status
  return typeof statusCode === "number" ? statusCode : undefined
}

/** Everything in an error that may be a status, under any of its usual names and also as text. */
export const readStatuses = (fields: Fields, ...moreNames: ReadonlyArray<string>): ReadonlyArray<number> =>
  ["status", "statusCode", "status_code", "httpStatus", "httpStatusCode", ...moreNames].flatMap((name) =>
    isObjectKeyword(fields[name]) ? [] : [Number(fields[name])]
  )

/** Such as `status 502` and `code EPIPE`. */
export const describeCodes = (error: unknown): ReadonlyArray<string> =>
  ["status", "statusCode", "code"].flatMap((name) => {
    const value = readPath(error, name)
    return typeof value === "number" || typeof value === "string" ? [`${name} ${value}`] : []
  })

/** Reads a `Headers`, a `Map` or a record. */
export const listHeaderEntries = (headers: unknown): ReadonlyArray<readonly [string, unknown]> => {
  if (!isObject(headers)) return []
  return Symbol.iterator in headers ? [...(headers as object as Iterable<[string, unknown]>)] : Object.entries(headers)
}

/** The headers that a service has sent, from a response or an error. */
export const readHeaders = (fields: Fields): unknown =>
  fields["headers"] ?? fields["responseHeaders"] ?? readPath(fields, "$response", "headers")

const hasBodyMethods = (u: unknown): boolean => typeof readPath(u, "arrayBuffer") === "function"

/** Recognises a response of `fetch`, undici, axios, got or Effect. Plain data counts only if the log has marked it. */
export const isResponse = (u: unknown): u is Fields => {
  if (!isObject(u) || !("headers" in u) || u instanceof Error || readStatus(u) === undefined) return false
  if (clientMarkKeys.response in u || isClassInstance(u["request"] ?? u["req"]) || hasBodyMethods(u)) return true
  return ("trailers" in u && hasBodyMethods(u["body"])) || isClassInstance(readPath(u, "config", "headers"))
}

/** A request, its settings, or a response that leads to them. */
export const isHttpMessage = (u: unknown): boolean => {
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

/**
 * Whether a library has made this error. It must have a class of its own, and either a stack that begins in
 * `node_modules`, or headers or a request, because bundles hide where it was made.
 */
export const isLibraryError = (u: object): u is Fields => {
  if (clientMarkKeys.error in u) return true
  if (!(u instanceof Error) || u.constructor === Error || "_tag" in u) return false
  const { config, headers, options, request, responseHeaders } = u as Error & Fields
  return isMadeInDependency(u) || isObject(headers ?? responseHeaders) || [config, options, request].some(isHttpMessage)
}

/** The fields in which got, Octokit's plugin, axios-retry and gaxios count their retries. AWS and p-retry count all attempts. */
const retryCountPaths = [
  ["retryCount"],
  ["request", "retryCount"],
  ["request", "request", "retryCount"],
  ["config", "axios-retry", "retryCount"],
  ["config", "retryConfig", "currentRetryAttempt"]
]

const wasRetried = (fields: Fields): boolean =>
  Number(readPath(fields, "$metadata", "attempts") ?? fields["attemptNumber"]) > 1 ||
  retryCountPaths.some((path) => Number(readPath(fields, ...path)) > 0)

const readAddress = (url: unknown): string | undefined =>
  typeof url === "string" && URL.canParse(url) ? new URL(url).href.replace(/[?#].*/, "") : undefined

const readMethod = (method: unknown): string | undefined =>
  typeof method === "string" ? method.toUpperCase() : undefined

const areKnownToDiffer = (a: string | undefined, b: string | undefined): boolean =>
  a !== undefined && b !== undefined && a !== b

/**
 * `fetch` and got report a redirect. With axios it shows on the request or as a changed method, and with Effect and Octokit as a changed
 * address.
 */
const wasRedirected = (fields: Fields): boolean =>
  fields["redirected"] === true ||
  Number(readPath(fields, "redirectUrls", "length") ?? readPath(fields, "request", "redirectUrls", "length")) > 0 ||
  readPath(fields, "request", "_isRedirect") === true ||
  areKnownToDiffer(
    readMethod(readPath(fields, "config", "method")),
    readMethod(readPath(fields, "request", "method"))
  ) ||
  areKnownToDiffer(readAddress(readPath(fields, "request", "url")), readAddress(readPath(fields, "response", "url")))

/** Stripe's client sends a lost request again even with `maxNetworkRetries: 0`, and its 429 comes before the check of the key. */
const mayHideRetry = ({ type }: Fields): boolean => type === "StripeRateLimitError"

/** Whether the client may have sent an earlier request, about which the last status says nothing. */
export const wasResent = (fields: Fields): boolean =>
  clientMarkKeys.resent in fields || wasRetried(fields) || wasRedirected(fields) || mayHideRetry(fields)

export interface ReturnedFailureFacts {
  readonly status: number | undefined
  readonly error?: unknown
  /** Holds the codes and statuses that may show that the response was lost. */
  readonly evidence: unknown
  readonly hasNoResponse?: boolean
}

/**
 * Reads a failure that a client returns: a response with a status from 400, openapi-fetch's `{ error, response }`, or
 * `{ data: null, error }`, as from Resend and Supabase.
 */
export const readReturnedFailure = (value: Fields): ReturnedFailureFacts | undefined => {
  const { error } = value
  if (Boolean(error) && value["data"] === null) {
    const errorFields = Object(error) as Fields
    const statuses = [value, errorFields].flatMap(({ status, statusCode }) => [status, statusCode])
    // these clients give a status of 0 or `null` if no response has arrived
    const hasNoResponse = statuses.includes(0) || statuses.includes(null)
    return { status: readStatus(value) ?? readStatus(errorFields), error, evidence: value, hasNoResponse }
  }
  const response = isResponse(value) ? value : "error" in value && value["response"]
  const status = isResponse(response) ? readStatus(response)! : 0
  return status < 400 ? undefined : { status, error, evidence: { status } }
}
