/**
 * Knows where clients keep the facts of an error or a response. `evidence.ts` judges those facts, and `clientObjects.ts`
 * decides who may read them. Every function here throws if its value refuses to be read.
 */
import { isObject, isObjectKeyword } from "effect/Predicate"

export type Fields = { readonly [name: string]: unknown }

/** The log marks what it keeps of a client's object, because a replay lacks the class and the request that gave it away. */
export const marks = { error: "~libraryError", response: "~libraryResponse", resent: "~resent" } as const

export const isPlainObject = (object: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(object)
  // an object of another realm has another `Object.prototype`
  return prototype === null || (Object.getPrototypeOf(prototype) === null && "hasOwnProperty" in (prototype as object))
}

export const isInstance = (u: unknown): boolean => isObject(u) && !isPlainObject(u)

const read = (u: unknown, ...path: ReadonlyArray<string>): unknown =>
  path.reduce((one, name) => (isObjectKeyword(one) ? (one as Fields)[name] : undefined), u)

const links = ["message", "reason", "cause", "error", "errors", "response", "detail", "originalError", "$metadata"]

/** An error, its causes and their texts. */
export const listCauses = (error: unknown): ReadonlyArray<unknown> => {
  const chain = new Set([error])
  for (const one of chain) {
    if (chain.size > 200) break
    if (Array.isArray(one)) for (const item of one) chain.add(item)
    if (!isObject(one)) continue
    for (const name of links) chain.add(one[name])
    for (const value of Object.values(one)) if (value instanceof Error) chain.add(value)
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
    const value = read(error, name)
    return typeof value === "number" || typeof value === "string" ? [`${name} ${value}`] : []
  })

/** Reads a `Headers`, a `Map` or a record. */
export const listHeaders = (headers: unknown): ReadonlyArray<readonly [string, unknown]> => {
  if (!isObject(headers)) return []
  return Symbol.iterator in headers ? [...(headers as object as Iterable<[string, unknown]>)] : Object.entries(headers)
}

/** The headers that a service has sent, from a response or an error. */
export const readHeaders = (fields: Fields): unknown =>
  fields["headers"] ?? fields["responseHeaders"] ?? read(fields, "$response", "headers")

const hasBodyMethods = (u: unknown): boolean => typeof read(u, "arrayBuffer") === "function"

/** Recognises a response of `fetch`, undici, axios, got or Effect. Plain data counts only if the log has marked it. */
export const isResponse = (u: unknown): u is Fields => {
  if (!isObject(u) || !("headers" in u) || u instanceof Error || readStatus(u) === undefined) return false
  if (marks.response in u || isInstance(u["request"] ?? u["req"]) || hasBodyMethods(u)) return true
  return ("trailers" in u && hasBodyMethods(u["body"])) || isInstance(read(u, "config", "headers"))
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

/** A library's error has a class of its own. Bundles hide where it was made, so its request gives it away too. */
export const isLibraryError = (u: object): u is Fields => {
  if (marks.error in u) return true
  if (!(u instanceof Error) || u.constructor === Error || "_tag" in u) return false
  const { config, headers, options, request, responseHeaders } = u as Error & Fields
  return isMadeInDependency(u) || isObject(headers ?? responseHeaders) || [config, options, request].some(isHttpMessage)
}

/** AWS, got and axios-retry count their retries. */
const wasRetried = (fields: Fields): boolean =>
  Number(read(fields, "$metadata", "attempts")) > 1 ||
  Number(fields["retryCount"] ?? read(fields, "config", "axios-retry", "retryCount")) > 0

const readAddress = (url: unknown): string | undefined =>
  typeof url === "string" && URL.canParse(url) ? new URL(url).href.replace(/[?#].*/, "") : undefined

const readMethod = (method: unknown): string | undefined =>
  typeof method === "string" ? method.toUpperCase() : undefined

const differ = (one: string | undefined, other: string | undefined): boolean =>
  one !== undefined && other !== undefined && one !== other

/** `fetch` and got say so. With axios the method has changed, and with Effect and Octokit the address. */
const wasRedirected = (fields: Fields): boolean =>
  fields["redirected"] === true ||
  Number(read(fields, "redirectUrls", "length")) > 0 ||
  differ(readMethod(read(fields, "config", "method")), readMethod(read(fields, "request", "method"))) ||
  differ(readAddress(read(fields, "request", "url")), readAddress(read(fields, "response", "url")))

/** Stripe's client sends a lost request again even with `maxNetworkRetries: 0`, and its 429 comes before the check of the key. */
const mayHideRetry = ({ type }: Fields): boolean => type === "StripeRateLimitError"

/** Whether the client may have sent an earlier request, about which the last status says nothing. */
export const wasResent = (fields: Fields): boolean =>
  marks.resent in fields || wasRetried(fields) || wasRedirected(fields) || mayHideRetry(fields)

export interface Returned {
  readonly status: number | undefined
  readonly error?: unknown
  /** Holds the codes and statuses that may show a loss. */
  readonly evidence: unknown
  readonly hasNoResponse?: boolean
}

/**
 * Reads a failure that a client returns: a response with a status from 400, openapi-fetch's `{ error, response }`, or
 * `{ data: null, error }`, as from Resend and Supabase.
 */
export const readReturned = (value: Fields): Returned | undefined => {
  const { error } = value
  if (Boolean(error) && value["data"] === null) {
    const both = [value, Object(error) as Fields]
    const statuses = both.flatMap(({ status, statusCode }) => [status, statusCode])
    const hasNoResponse = statuses.includes(0) || statuses.includes(null)
    return { status: readStatus(value) ?? readStatus(both[1]!), error, evidence: value, hasNoResponse }
  }
  const response = isResponse(value) ? value : "error" in value && value["response"]
  const status = isResponse(response) ? readStatus(response)! : 0
  return status < 400 ? undefined : { status, error, evidence: { status } }
}
