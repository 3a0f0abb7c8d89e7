/**
 * Checks a request and prepares it for sending, so that an invalid request fails before anything is sent.
 */
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"

/**
 * The description of a request.
 *
 * @since 0.1.0
 */
export interface Request {
  /** Default `"GET"`. */
  readonly method?: string
  /** A URL with `http:` or `https:`. */
  readonly url: string | URL
  readonly headers?: { readonly [name: string]: string }
  /** Text and bytes are sent as they are, everything else as JSON. A bigint becomes a JSON number with all its digits. */
  readonly body?: unknown
}

export interface Prepared {
  readonly method: string
  readonly url: URL
  /** Names in lower case. */
  readonly headers: { readonly [name: string]: string }
  readonly body: Uint8Array | undefined
}

/** Says why a request cannot be sent. The message never contains the value of a header. */
export class Invalid extends Error {}

const token = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/
const fieldValue = /^[\t\x20-\x7e\x80-\xff]*$/

/** We set these headers ourselves: they describe the length of the body and the connection. */
const reserved = new Set(["connection", "content-length", "expect", "transfer-encoding", "upgrade"])

export const prepare = ({ body, headers = {}, method = "GET", url }: Request, key: string | undefined): Prepared => {
  if (!token.test(method)) throw new Invalid(`invalid method ${JSON.stringify(method)}`)
  const target = parseUrl(url)
  const own: { [name: string]: string } = {
    accept: "application/json",
    "accept-encoding": "identity",
    "user-agent": "toolscope"
  }
  const [bytes, type] = encode(body)
  if (type !== undefined) own["content-type"] = type
  if (key !== undefined) own["idempotency-key"] = key
  for (const [name, value] of Object.entries(headers)) {
    const lower = name.toLowerCase()
    if (!token.test(name) || reserved.has(lower)) throw new Invalid(`the header ${JSON.stringify(name)} cannot be set`)
    if (typeof (value as unknown) !== "string" || !fieldValue.test(value)) {
      throw new Invalid(`the value of the header ${JSON.stringify(name)} cannot be sent`)
    }
    own[lower] = value
  }
  // without a length, a server may wait for a body
  if (bytes !== undefined || ["POST", "PUT", "PATCH"].includes(method))
    own["content-length"] = String(bytes?.length ?? 0)
  return { method, url: target, headers: own, body: bytes }
}

const parseUrl = (url: string | URL): URL => {
  let target: URL
  try {
    target = new URL(url)
  } catch {
    throw new Invalid("invalid url")
  }
  if (target.protocol !== "http:" && target.protocol !== "https:") {
    throw new Invalid(`expected a url of http or https, got ${target.protocol}`)
  }
  return target
}

/** Text and bytes as they are, everything else as JSON. */
const encode = (body: unknown): readonly [Uint8Array | undefined, string | undefined] => {
  if (body === undefined) return [undefined, undefined]
  if (body instanceof ArrayBuffer) return encode(new Uint8Array(body))
  if (ArrayBuffer.isView(body)) {
    return [new Uint8Array(body.buffer, body.byteOffset, body.byteLength), "application/octet-stream"]
  }
  // `fetch` accepts these, but we would send them as the JSON `{}`
  const unsupported = [URLSearchParams, FormData, Blob, ReadableStream].find((type) => body instanceof type)
  if (unsupported !== undefined) throw new Invalid(`a ${unsupported.name} cannot be the body: pass text, bytes or JSON`)
  const utf8 = new TextEncoder()
  if (typeof body === "string") return [utf8.encode(body), "text/plain; charset=utf-8"]
  try {
    const json = ExactJson.stringify(body) as string | undefined
    if (json !== undefined) return [utf8.encode(json), "application/json"]
  } catch {
    // a circular value
  }
  throw new Invalid("the body cannot be written as JSON")
}

/** The URL for messages, without credentials and query. */
export const shown = (url: URL): string => `${url.origin}${url.pathname}`
