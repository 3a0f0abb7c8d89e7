/**
 * Reads the tokens that a provider bills for an answer.
 *
 * - **Thoughts are output.** Gemini's endpoint for chat completions and xAI count them in `total_tokens`, but not in `completion_tokens`.
 * - **Cached input is not.** Some gateways leave it out of `prompt_tokens`, which also makes the total larger than its parts.
 */
import { isNumber, isObject } from "effect/Predicate"
import * as Schema from "effect/Schema"
import type { Response } from "../effectAi.ts"

export const Usage = Schema.Struct({
  inputTokens: Schema.Number,
  outputTokens: Schema.Number,
  /** Both are parts of `inputTokens`, and absent if zero. */
  cacheReadTokens: Schema.optionalKey(Schema.Number),
  cacheWriteTokens: Schema.optionalKey(Schema.Number)
})
export type Usage = typeof Usage.Type

export type Finish = Response.FinishPart | Response.FinishPartEncoded

const countIn = (fields: unknown, key: string): number => {
  const count = isObject(fields) ? fields[key] : undefined
  return isNumber(count) ? count : 0
}

const countNamedThoughts = (raw: Record<PropertyKey, unknown>): number =>
  countIn(raw["completion_tokens_details"], "reasoning_tokens")

/** The cached tokens that are a part of the surplus, and not of `prompt_tokens`. */
const countCachedOutside = (raw: Record<PropertyKey, unknown>, surplus: number): number => {
  const details = raw["prompt_tokens_details"]
  const inAnthropicsWords = countIn(raw, "cache_read_input_tokens") + countIn(raw, "cache_creation_input_tokens")
  const read = Math.max(countIn(details, "cached_tokens"), countIn(raw, "cached_tokens"))
  const written = Math.max(countIn(details, "cache_write_tokens"), countIn(details, "cache_creation_tokens"))
  const cached = Math.max(inAnthropicsWords, read + written)
  const thoughts = countNamedThoughts(raw)
  if (surplus === thoughts) return 0
  const exceedsPrompt = cached > countIn(raw, "prompt_tokens")
  const explainsSurplus = surplus === cached || surplus === cached + thoughts
  return exceedsPrompt || explainsSurplus || inAnthropicsWords > 0 ? cached : 0
}

/**
 * The output of a chat completion with its thoughts, if only the total of its `usage` has them. A usage that may have lost fields proves only
 * the thoughts that it names.
 */
export const outputWithThoughts = (raw: unknown, mayLackFields = false): number | undefined => {
  if (!isObject(raw) || !isNumber(raw["prompt_tokens"])) return undefined
  const written = countIn(raw, "completion_tokens")
  const surplus = countIn(raw, "total_tokens") - raw["prompt_tokens"] - written
  const unexplained = surplus - countCachedOutside(raw, surplus)
  const thoughts = mayLackFields ? Math.min(unexplained, countNamedThoughts(raw)) : unexplained
  return thoughts > 0 ? written + thoughts : undefined
}

/** Returns `undefined` if the provider has reported no tokens. */
export const usageOf = ({ metadata, usage: { inputTokens, outputTokens } }: Finish): Usage | undefined => {
  const { cacheRead = 0, cacheWrite = 0, total, uncached = 0 } = inputTokens
  if (total === undefined && outputTokens.total === undefined) return undefined
  const ofOpenRouter: unknown = Object(metadata)["openrouter"]
  const withThoughts = isObject(ofOpenRouter) ? outputWithThoughts(ofOpenRouter["usage"]) : undefined
  return {
    inputTokens: total ?? uncached + cacheRead + cacheWrite,
    outputTokens: withThoughts ?? outputTokens.total ?? 0,
    ...(cacheRead > 0 ? { cacheReadTokens: cacheRead } : {}),
    ...(cacheWrite > 0 ? { cacheWriteTokens: cacheWrite } : {})
  }
}
