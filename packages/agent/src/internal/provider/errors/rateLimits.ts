/**
 * Reads the facts about a rate limit that a provider states only in its message. An error inside a stream has no headers of its own.
 */
import type { ProviderErrorReply } from "./cannotPay.ts"

/** An error inside a stream may have only a code. `too_many_requests` is Azure's. */
const isRateLimit = ({ codes, status }: ProviderErrorReply): boolean =>
  status === 429 || codes.some((code) => /^(rate_limit|too_many_requests)/.test(code))

/** OpenAI writes "try again in 1m30.5s", Gemini "retry in 8.2s", and Azure "retry after 8 seconds" or "wait 8 seconds". */
const pausePattern =
  /\b(?:try again in|retry after|retry in|please wait) ((?:\d+(?:\.\d+)? ?(?:ms|s|m|h|(?:second|minute|hour)s?)(?![a-z]) ?)+)/i

/** The keys are the first letters of the units. */
const millisByUnit = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 }

/** The longest pause that an agent waits for. Beyond this, the run ends, and the application learns from the error when to continue. */
export const maxPauseMillis = 10 * 60_000

/**
 * The pause that the message of a rate limit asks for, or 0. A pause above `maxPauseMillis` counts as none: a proxy may only
 * quote one of its upstreams, and send the retry to another.
 */
export const readPauseMillisInMessage = (reply: ProviderErrorReply): number => {
  const duration = isRateLimit(reply) ? pausePattern.exec(reply.message)?.[1] : undefined
  if (duration === undefined) return 0
  let millis = 0
  for (const [, amount, unit] of duration.toLowerCase().matchAll(/([\d.]+) ?(ms|s|m|h)/g))
    millis += Number(amount) * millisByUnit[unit as keyof typeof millisByUnit]
  return millis > maxPauseMillis ? 0 : Math.ceil(millis)
}

/** Whether the message says that one request has more tokens than OpenAI allows the account in a whole minute. */
export const exceedsTokensPerMinute = (message: string): boolean =>
  /request too large for .{0,200}tokens per min/i.test(message)
