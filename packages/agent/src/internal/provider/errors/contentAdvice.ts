/**
 * Tells the developer what to do about results or files that the model cannot read, and recognizes such a failure by
 * its message, which is all that a chat or a report stores.
 */
import { AiError } from "../../effectAi.ts"
import { httpContextOf } from "./refusals.ts"

/** The kind of content that a provider has refused, and that the agent may not leave out. */
export type RefusedContent = "results" | "files"

const diagnoses: Record<RefusedContent, string> = {
  results: "The results of the last calls do not fit the model's context",
  files: "The model cannot read a file of the last message or of a new result"
}
const remedies: Record<RefusedContent, string> = {
  results:
    'ask a larger model, return less, or let the model read them in part with resultLimits: { onOverflow: "cut" }',
  files: "ask a model that accepts it, or let the model answer without it with requireFiles: false"
}

export const findRefusedContent = (message: string | undefined): RefusedContent | undefined =>
  (["results", "files"] as const).find((content) => message?.includes(diagnoses[content]))

const appendAdvice = (text: string | undefined, advice: string): string =>
  text ? `${text.replace(/\.$/, "")}. ${advice}` : advice

const reasonWithAdvice = (error: AiError.AiError, advice: string): AiError.AiErrorReason => {
  const { reason } = error
  if (!("description" in reason)) {
    const http = httpContextOf(error)
    return new AiError.InvalidRequestError({ description: appendAdvice(reason.message, advice), ...(http && { http }) })
  }
  const Reason = reason.constructor as new (fields: object) => AiError.AiErrorReason
  return new Reason(Object.assign({}, reason, { description: appendAdvice(reason.description, advice) }))
}

/**
 * Appends the advice to the description of a refusal. The reason keeps its class and its other fields, because
 * applications match on them. A rate limit has a fixed message, so its `method` gets the advice. Any other reason without a
 * description becomes an `InvalidRequestError`.
 */
export const withContentAdvice = (error: AiError.AiError, content: RefusedContent): AiError.AiError => {
  const advice = `${diagnoses[content]}: ${remedies[content]}`
  const { method, module, reason } = error
  return reason._tag === "RateLimitError"
    ? AiError.make({ module, method: `${method} (${advice})`, reason })
    : AiError.make({ module, method, reason: reasonWithAdvice(error, advice) })
}
