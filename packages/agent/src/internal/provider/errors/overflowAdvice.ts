/**
 * Tells the developer what to do about results that do not fit the model's context.
 */
import { AiError } from "../../effectAi.ts"
import { httpContextOf } from "./refusals.ts"

const advice = `The results of the last calls do not fit the model's context: ask a larger model, return less, or let the model read them in part with resultLimits: { onOverflow: "cut" }`

const appendAdvice = (text: string | undefined): string => (text ? `${text.replace(/\.$/, "")}. ${advice}` : advice)

const reasonWithAdvice = (error: AiError.AiError): AiError.AiErrorReason => {
  const { reason } = error
  if (!("description" in reason)) {
    const http = httpContextOf(error)
    return new AiError.InvalidRequestError({ description: appendAdvice(reason.message), ...(http && { http }) })
  }
  const Reason = reason.constructor as new (fields: object) => AiError.AiErrorReason
  return new Reason(Object.assign({}, reason, { description: appendAdvice(reason.description) }))
}

/**
 * Appends the advice to the description of an overflow. The reason keeps its class and its other fields, because
 * applications match on them. A rate limit has a fixed message, so its `method` gets the advice. Any other reason without a
 * description becomes an `InvalidRequestError`.
 */
export const withOverflowAdvice = (error: AiError.AiError): AiError.AiError => {
  const { method, module, reason } = error
  return reason._tag === "RateLimitError"
    ? AiError.make({ module, method: `${method} (${advice})`, reason })
    : AiError.make({ module, method, reason: reasonWithAdvice(error) })
}
