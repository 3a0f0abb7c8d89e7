/**
 * The connection to one server: a process (`ServerProcess`) or an HTTP session (`HttpConnection`). In addition to the SDK's `Transport`, a connection
 * knows how it ended, and whether each message arrived.
 *
 * `send` resolves when the message has reached the server. Otherwise it rejects: with {@link NotSent} if the message cannot have arrived, with
 * {@link Refused} if the server refused it, and with {@link Lost} if we do not know.
 */
import { JsonMeter, maxJsonValues } from "@toolscope/core/internal/shared/platform"
import type { JSONRPCMessage, Transport } from "@modelcontextprotocol/client"
import { unauthorized } from "../../McpError.ts"

/** The message did not reach the server, so nothing happened. */
export class NotSent extends Error {}

/** The call was stopped while its request waited for a token. */
export class Withheld extends NotSent {}

/** No answer will come. The message says why; it is empty if the server has ended. */
export class Lost extends Error {}

/** The server refused the message with this HTTP status. */
export class Refused extends Error {
  readonly status: number
  readonly retryAfterMillis: number | undefined

  constructor(status: number, message: string, retryAfterMillis?: number) {
    super(message)
    this.status = status
    this.retryAfterMillis = retryAfterMillis
  }
}

/** What a server has said when it refused a token (401), or missed a scope in it (403). */
export interface Challenge {
  readonly status: 401 | 403
  /** The token that it refused. */
  readonly token: string | undefined
  readonly scope: string | undefined
  readonly resourceMetadataUrl: URL | undefined
}

/** The server has refused our credentials, or we have none to send. */
export class TokenRefused extends Refused {
  declare readonly status: 401 | 403
  /** `undefined` if the entry's `headers` are to blame. */
  readonly detail: string | undefined
  /** Present if another token may help. */
  readonly challenge: Challenge | undefined
  /** Whether the refresh has failed for a reason that may pass, so that the login need not have ended. */
  readonly mayPass: boolean

  constructor(
    status: 401 | 403,
    detail: string | undefined,
    { challenge, mayPass = false }: Partial<Pick<TokenRefused, "challenge" | "mayPass">> = {}
  ) {
    super(status, unauthorized(status, detail))
    this.detail = detail
    this.challenge = challenge
    this.mayPass = mayPass
  }
}

/** The answer is larger than `maxMessageBytes` allows, or has more values than the heap can hold. */
export class TooLarge extends Error {
  readonly limit: number
  readonly unit: "bytes" | "JSON values"

  constructor(limit: number, unit: TooLarge["unit"] = "bytes") {
    super(`the answer has more than ${limit} ${unit}`)
    this.limit = limit
    this.unit = unit
  }
}

/** Checks a message before it is parsed. */
export const findTooManyValues = (text: string): TooLarge | undefined => {
  const maxValues = maxJsonValues()
  const hasTooMany = text.length > maxValues && new JsonMeter(maxValues).add(Buffer.from(text)).hasTooManyValues
  return hasTooMany ? new TooLarge(maxValues, "JSON values") : undefined
}

/** Ends a request that will get no answer: the SDK's client passes on the error as the `data` of its own. */
export const failed = (id: number, error: Lost | TooLarge | Withheld): JSONRPCMessage => ({
  jsonrpc: "2.0",
  id,
  error: { code: -32603, message: error.message, data: error }
})

/** Since 2026-07-28 every result has a type, which some servers forget. */
export const withType = (message: JSONRPCMessage): JSONRPCMessage =>
  "result" in message ? { ...message, result: { resultType: "complete", ...message.result } } : message

/** Milliseconds that a server has to end, unless the caller says otherwise. */
export const closeMillis = 2_000

/** How a connection ended, for error messages. */
export interface EndOf {
  readonly exitCode?: number
  readonly signal?: string
  readonly stderr: ReadonlyArray<string>
}

export interface Connection extends Transport {
  /** After the connection went down, may its running calls continue beside the next connection? */
  readonly canStayBeside: boolean
  /** Can we send calls? */
  readonly isUp: boolean
  /** Waits at most this long. Returns whether the connection has ended and we have read everything. */
  readonly endsWithin: (millis: number) => Promise<boolean>
  readonly end: () => EndOf
  /** For messages, such as `exit code 7`. */
  readonly describeEnd: () => string
  /** Has the process of the server ended? */
  readonly hasDied: () => boolean
  /** Keeps a request from being sent, or sent again. Returns whether the server does not have it; then it fails with {@link Withheld}. */
  readonly withdraw?: (id: number) => boolean
  /** The first output that was not a message. */
  readonly garbage: string | undefined
  /** Kills the server at once with everything that it started, and returns the number of processes. {@link Transport.onclose} follows. */
  readonly kill: () => number
  /**
   * Ends the server within this time, 2 seconds by default: closes its input, sends SIGTERM after half of the time, and finally kills it with
   * everything that it started. Over HTTP it ends the session.
   */
  readonly close: (millis?: number) => Promise<void>
}
