/**
 * Gives a provider's error the reason that its reply states, whichever package has read it. The packages disagree on whether to ask again.
 */
import { readRetryAfter } from "@toolscope/core/internal/shared/clients"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { isString } from "effect/Predicate"
import { AiError } from "../../effectAi.ts"
import { isBillingError, isCreditHeld, type ProviderErrorReply } from "./cannotPay.ts"
import { exceedsTokensPerMinute, readPauseMillisInMessage } from "./rateLimits.ts"
import {
  fieldOf,
  httpContextOf,
  isContextOverflow,
  parseErrorBody,
  readUpstreamMessage,
  stripRequestDetails
} from "./refusals.ts"

/** How many milliseconds to wait before the next request, as the provider said. Provider packages read the header only if the status is 429. */
export const retryAfterMillisOf = (error: unknown, now: number): number => {
  if (!AiError.isAiError(error)) return 0
  if (error.retryAfter !== undefined) return Duration.toMillis(error.retryAfter)
  return readRetryAfter(httpContextOf(error)?.response?.headers, now) ?? 0
}

type Http = typeof AiError.HttpContext.Type

/** LiteLLM's proxy renames the headers of the provider behind it. Returns `undefined` unless only such a header names a pause. */
const withRelayedRetryAfter = (http: Http | undefined): Http | undefined => {
  const response = http?.response
  const relayedHeader = response?.headers["llm_provider-retry-after"]
  if (response === undefined || relayedHeader === undefined || "retry-after" in response.headers) return undefined
  return { ...http, response: { ...response, headers: { ...response.headers, "retry-after": relayedHeader } } }
}

const readErrorReply = (error: AiError.AiError, errorObject: unknown): ProviderErrorReply => {
  const topLevelCodes = ["statusCode", "status", "code", "type"].map((key) => fieldOf(errorObject, key))
  const metadata = fieldOf(errorObject, "metadata")
  const metadataCodes = [fieldOf(metadata, "limit_source"), fieldOf(metadata, "reason")]
  // LiteLLM's proxy passes the provider's code on in a field of its own
  const relayedCode = fieldOf(fieldOf(errorObject, "provider_specific_fields"), "code")
  const statuses = [httpContextOf(error)?.response?.status, ...topLevelCodes].map(Number)
  return {
    // an error in a stream comes after status 200
    status: statuses.find((status) => status >= 400 && status < 600),
    codes: [
      ...topLevelCodes,
      ...metadataCodes,
      relayedCode,
      fieldOf(fieldOf(errorObject, "details"), "error_code")
    ].filter(isString),
    message:
      [readUpstreamMessage(errorObject), fieldOf(errorObject, "message"), fieldOf(error.reason, "description")].find(
        isString
      ) ?? ""
  }
}

/** A gateway quotes the reply inside its own message, which escapes the quotes. */
const readRetryDelayMillis = (body: string): number =>
  Number(/retryDelay\\*["']:\s*\\*["'](\d+(?:\.\d+)?)s/.exec(body)?.[1] ?? 0) * 1_000

/** The reasons that a package derives from a status. */
const statusBasedReasons: ReadonlySet<string> = new Set([
  "AuthenticationError",
  "InternalProviderError",
  "InvalidRequestError",
  "QuotaExhaustedError",
  "RateLimitError",
  "UnknownError"
])

/**
 * An error inside a stream has no HTTP response of its own, so pass the provider's error object as `streamError`.
 * Applying this function twice changes nothing.
 */
export const reclassifyProviderError = (
  error: AiError.AiError,
  now: number,
  streamError?: unknown
): AiError.AiError => {
  const { method, module, reason } = error
  if (!statusBasedReasons.has(reason._tag)) return error
  const http = httpContextOf(error)
  const body = http?.body ?? ""
  const commonFields = { http, metadata: fieldOf(reason, "metadata") as never }
  const reply = readErrorReply(error, parseErrorBody(body) ?? streamError)
  const requestedPauseMillis = retryAfterMillisOf(error, now)

  const asRateLimit = (pauseMillis: number): AiError.AiError => {
    const retryAfter = pauseMillis > 0 ? Duration.millis(pauseMillis) : undefined
    return AiError.make({ module, method, reason: new AiError.RateLimitError({ ...commonFields, retryAfter }) })
  }
  const asTemporary = (description: string, http: Http | undefined): AiError.AiError =>
    AiError.make({ module, method, reason: new AiError.InternalProviderError({ ...commonFields, description, http }) })
  const asInvalidRequest = (description: string, http: Http | undefined): AiError.AiError =>
    AiError.make({ module, method, reason: new AiError.InvalidRequestError({ ...commonFields, description, http }) })
  // Some reasons have a fixed message, so only `method` can carry the provider's text through a log.
  const withProviderMessage = (fixedReason: AiError.AiErrorReason): AiError.AiError => {
    const providerMessage = stripRequestDetails(reply.message).trim()
    const methodWithMessage = method.includes(providerMessage) ? method : `${method} (${providerMessage})`
    return AiError.make({ module, method: methodWithMessage, reason: fixedReason })
  }
  const asQuotaExhausted = (): AiError.AiError => withProviderMessage(new AiError.QuotaExhaustedError(commonFields))

  if (isCreditHeld(reply)) return asRateLimit(requestedPauseMillis)
  if (isBillingError(reply))
    return reply.status === 402 && requestedPauseMillis > 0 ? asRateLimit(requestedPauseMillis) : asQuotaExhausted()
  if (!isContextOverflow(error)) {
    // Applications fall back on a rate limit, so the reason stays. The provider's text marks it as an overflow.
    if (exceedsTokensPerMinute(reply.message)) return withProviderMessage(reason)
    // The package's own message may be only "Bad Request". If the reply names an overflow, use the reply's message.
    const isTemporary = reason._tag === "InternalProviderError"
    const withReplyMessage = isTemporary ? asTemporary(reply.message, http) : asInvalidRequest(reply.message, http)
    const mayBeOverflow = isTemporary || reason._tag === "InvalidRequestError"
    if (mayBeOverflow && isContextOverflow(withReplyMessage)) return withReplyMessage
  }
  if (reply.status === 408 && reason._tag === "UnknownError")
    return asTemporary(reply.message || "Request timeout", http)
  // Gemini calls every limit an exhausted quota, also one per minute, and names the pause in the body. Only a limit per day lasts.
  const isLimit = reason._tag === "QuotaExhaustedError" || reason._tag === "RateLimitError"
  if (isLimit && body.includes("RESOURCE_EXHAUSTED") && error.retryAfter === undefined)
    return /per.?day/i.test(body)
      ? asQuotaExhausted()
      : asRateLimit(readRetryDelayMillis(body) || readPauseMillisInMessage(reply))
  const httpWithRetryAfter = withRelayedRetryAfter(http)
  if (httpWithRetryAfter === undefined) {
    // A header wins over the words of the message.
    const lacksPause = error.isRetryable && requestedPauseMillis === 0
    const pauseMillis = lacksPause ? readPauseMillisInMessage(reply) : 0
    return pauseMillis > 0 ? asRateLimit(pauseMillis) : error
  }
  if (reason._tag === "InternalProviderError") return asTemporary(reason.description, httpWithRetryAfter)
  return reason._tag === "RateLimitError"
    ? asRateLimit(readRetryAfter(httpWithRetryAfter.response?.headers, now) ?? 0)
    : error
}

/** Other errors, such as those of a toolkit's handlers, pass unchanged. */
export const failReclassified = <E>(error: E, streamError?: unknown): Effect.Effect<never, E> =>
  Effect.flatMap(Clock.currentTimeMillis, (now) =>
    Effect.fail(AiError.isAiError(error) ? (reclassifyProviderError(error, now, streamError) as E) : error)
  )
