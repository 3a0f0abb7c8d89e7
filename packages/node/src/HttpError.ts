/**
 * The two errors of HTTP tools:
 *
 * - {@link NotDone}: the request changed nothing, as far as we know. It can be sent again.
 * - {@link MaybeDone}: the server may have carried out the request. Send it again only if it is safe to repeat.
 *
 * Both name the request, and their `reason` says what went wrong.
 *
 * | what happened | `reason` | error | retried by `Http.retryAfter` |
 * | --- | --- | --- | --- |
 * | `request` threw, or returned no valid request | `InvalidRequest` | `HttpNotDone` | no |
 * | no connection: refused, unknown host, untrusted certificate | `NotConnected` | `HttpNotDone` | yes |
 * | stopped before there was a connection | `StoppedBefore` | `HttpNotDone` | no |
 * | the connection broke later | `AnswerLost` | `HttpMaybeDone` | yes |
 * | 307, 308 | `Redirected` | `HttpNotDone` | no |
 * | another 3xx | `Redirected` | `HttpMaybeDone` | no |
 * | 409 with a key: a request with the same key is still running | `StillRunning` | `HttpMaybeDone` | yes |
 * | 422 with a key: the key belongs to another request, or the server does not accept it | `KeyReused` | `HttpNotDone` | no |
 * | 408: the request did not arrive in time | `Refused` | `HttpNotDone` | yes |
 * | 429 | `TooManyRequests` | `HttpNotDone` | yes |
 * | any other 4xx | `Refused` | `HttpNotDone` | no |
 * | 5xx | `ServerFailed` | `HttpMaybeDone` | yes |
 * | 2xx with a body that is not JSON, or larger than `maxBytes` | `NotJson`, `TooLarge` | `HttpMaybeDone` | no |
 *
 * @category Errors
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import * as Schema from "effect/Schema"

const Millis = Schema.optionalKey(Schema.Number)
const Body = Schema.optionalKey(Schema.String)

/**
 * `request` threw, or did not return a valid request. Nothing was sent.
 *
 * @category Errors
 * @since 0.1.0
 */
export const InvalidRequest = Schema.TaggedStruct("InvalidRequest", { detail: Schema.String })

/**
 * The attempt was stopped before there was a connection. Nothing was sent.
 *
 * @category Errors
 * @since 0.1.0
 */
export const StoppedBefore = Schema.TaggedStruct("StoppedBefore", {})

/**
 * There was no connection: it was refused, the host is unknown, or its certificate is not trusted. Nothing was sent.
 *
 * @category Errors
 * @since 0.1.0
 */
export const NotConnected = Schema.TaggedStruct("NotConnected", { code: Schema.String, detail: Schema.String })

/**
 * The connection broke before the answer was complete.
 *
 * @category Errors
 * @since 0.1.0
 */
export const AnswerLost = Schema.TaggedStruct("AnswerLost", { code: Schema.String, detail: Schema.String })

/**
 * The server answered with success, but the body is not valid JSON.
 *
 * @category Errors
 * @since 0.1.0
 */
export const NotJson = Schema.TaggedStruct("NotJson", { status: Schema.Number, detail: Schema.String, body: Body })

/**
 * The answer was larger than `maxBytes`. With a `unit`, its JSON had too many values or levels.
 *
 * @category Errors
 * @since 0.1.0
 */
export const TooLarge = Schema.TaggedStruct("TooLarge", {
  status: Schema.Number,
  limit: Schema.Number,
  unit: Schema.optionalKey(Schema.Literals(["values", "levels"]))
})

/**
 * The server redirects a request that we must not simply repeat elsewhere.
 *
 * @category Errors
 * @since 0.1.0
 */
export const Redirected = Schema.TaggedStruct("Redirected", {
  status: Schema.Number,
  location: Schema.optionalKey(Schema.String)
})

/**
 * 409 with an idempotency key: a request with the same key is still running.
 *
 * @category Errors
 * @since 0.1.0
 */
export const StillRunning = Schema.TaggedStruct("StillRunning", {
  status: Schema.Number,
  body: Body,
  retryAfterMillis: Millis
})

/**
 * 422 with an idempotency key: the key belongs to another request, or the server does not accept this one.
 *
 * @category Errors
 * @since 0.1.0
 */
export const KeyReused = Schema.TaggedStruct("KeyReused", { status: Schema.Number, body: Body })

/**
 * 429: too many requests.
 *
 * @category Errors
 * @since 0.1.0
 */
export const TooManyRequests = Schema.TaggedStruct("TooManyRequests", {
  status: Schema.Number,
  body: Body,
  retryAfterMillis: Millis
})

/**
 * Any other 4xx: the server refused the request. After a 408, the request may be repeated: it did not arrive in time.
 *
 * @category Errors
 * @since 0.1.0
 */
export const Refused = Schema.TaggedStruct("Refused", { status: Schema.Number, body: Body, retryAfterMillis: Millis })

/**
 * 5xx: the server failed.
 *
 * @category Errors
 * @since 0.1.0
 */
export const ServerFailed = Schema.TaggedStruct("ServerFailed", {
  status: Schema.Number,
  body: Body,
  retryAfterMillis: Millis
})

/**
 * @category Errors
 * @since 0.1.0
 */
export const Reason = Schema.Union([
  InvalidRequest,
  StoppedBefore,
  NotConnected,
  AnswerLost,
  NotJson,
  TooLarge,
  Redirected,
  StillRunning,
  KeyReused,
  TooManyRequests,
  Refused,
  ServerFailed
])

/**
 * @since 0.1.0
 */
export type Reason = typeof Reason.Type

/** The request, without the credentials and the query of its URL, which may be secret. */
const about = { method: Schema.String, url: Schema.String, reason: Reason }

/**
 * The request changed nothing. Match on `reason._tag`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class NotDone extends Schema.TaggedError<NotDone>()("HttpNotDone", about) {
  override get message(): string {
    // an earlier request of the same call may be in doubt
    return describe(this, "this request changed nothing")
  }
}

/**
 * The request may have changed something. Match on `reason._tag`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class MaybeDone extends Schema.TaggedError<MaybeDone>()("HttpMaybeDone", about) {
  override get message(): string {
    return describe(this, "it may have happened")
  }
}

/**
 * @category Errors
 * @since 0.1.0
 */
export const HttpError = Schema.Union([NotDone, MaybeDone])

/**
 * @since 0.1.0
 */
export type HttpError = typeof HttpError.Type

/**
 * Invalid options of a tool. Lists all mistakes.
 *
 * @category Errors
 * @since 0.1.0
 */
export class BadOptions extends Data.TaggedError("HttpBadOptions")<{
  readonly tool: string
  readonly faults: ReadonlyArray<string>
}> {
  override get message(): string {
    return `Http.tool(${JSON.stringify(this.tool)}): ${this.faults.join("; ")}`
  }
}

const describe = (error: NotDone | MaybeDone, meaning: string): string => {
  const request = `${error.method} ${error.url}`.trim()
  return `${request === "" ? "the request" : request}: ${explain(error.reason)} (${meaning})`
}

const explain = (reason: Reason): string => {
  switch (reason._tag) {
    case "InvalidRequest":
      return `invalid request: ${reason.detail}`
    case "StoppedBefore":
      return "stopped before the request was sent"
    case "NotConnected":
      return `no connection (${reason.code}: ${reason.detail}): check the host, and whether its server runs`
    case "AnswerLost":
      return `the connection broke before the answer was complete (${reason.code}: ${reason.detail}): check whether the request was carried out`
    case "NotJson":
      return `the server answered ${reason.status}, but the body is not valid JSON: ${reason.detail}`
    case "TooLarge":
      return reason.unit === undefined
        ? `the answer has more than ${reason.limit} bytes: ask for less, or raise maxBytes`
        : `the JSON of the answer has more than ${reason.limit} ${reason.unit}: ask for less`
    case "Redirected":
      return `the server answered ${reason.status} and redirects to ${reason.location ?? "nowhere"}: correct the url`
    case "StillRunning":
      return `the server answered ${reason.status}: a request with the same idempotency key is still running; try again ${later(reason)}`
    case "KeyReused":
      return `the server answered ${reason.status}: the idempotency key belongs to another request, or the server does not accept this request${bodyOf(reason)}`
    case "TooManyRequests":
      return `the server answered ${reason.status}: too many requests; try again ${later(reason)}`
    case "Refused":
      if (reason.status === 408)
        return `the server answered 408: the request did not arrive in time; try again ${later(reason)}`
      return `the server refused the request with status ${reason.status}${bodyOf(reason)}`
    case "ServerFailed":
      return `the server failed with status ${reason.status}${reason.retryAfterMillis === undefined ? "" : `; try again ${later(reason)}`}${bodyOf(reason)}`
  }
}

const later = ({ retryAfterMillis }: { readonly retryAfterMillis?: number }): string =>
  retryAfterMillis === undefined ? "later" : `in ${retryAfterMillis} ms`

const bodyOf = ({ body }: { readonly body?: string }): string => {
  const line = body?.replaceAll(/\s+/g, " ").trim() ?? ""
  return line === "" ? "" : `: ${line.length > 200 ? `${line.slice(0, 200)}…` : line}`
}
