/**
 * Warns if a run pays again and again for the same prompt. Claude caches a prompt only up to a *cache mark*, and Toolscope
 * adds none, because a marked prompt that is never reused costs more. This module lives in the core because the agent and
 * the adapter for the AI SDK both need it.
 *
 * - **Only live requests count.** A replay sends nothing, so its callers record nothing.
 * - **One mark or one cached token ends the watch**, because the application then knows about caching.
 * - **No warning without evidence.** If we see neither the marks of a request nor a count of its cache, it does not count.
 */
import { isNumber, isObject } from "effect/Predicate"
import { warnOnce } from "./mistakes.ts"

const maxResentTokens = 50_000

/** Every Claude model caches a marked prompt of this size. Some ignore the mark on a shorter one. */
const alwaysCacheableTokens = 4_096

export const namesClaude = (modelId: string | undefined): boolean => modelId !== undefined && /claude/i.test(modelId)

/** A request that Claude has answered. */
export interface ClaudeRequest {
  /** The name of the AI SDK's provider, or `undefined` for a provider package of `effect/ai`. */
  readonly provider: string | undefined
  /** A number that grows with the conversation, such as the count of its messages. */
  readonly conversationLength: number
  readonly inputTokens: number
  /** The tokens that were read from the cache or written to it, if the provider's package gives a count. */
  readonly cachedTokens: number | undefined
  /** The usage as the host has sent it, if the provider's package passes that on. */
  readonly rawUsage: unknown
  /** `undefined` if the provider's package may have added a mark that we cannot see. */
  readonly isMarked: boolean | undefined
}

const ephemeral = '{ type: "ephemeral" }'
const markAtGateway = "let your gateway add the marks, as LiteLLM does with cache_control_injection_points"

const adviseMarkOnLastMessage = (providerOptions: string): string =>
  `give the last message of each request providerOptions: ${providerOptions}, with a middleware such as that in the documentation of AiSdkModel.layer`

const adviseCaching = (provider: string | undefined): string => {
  if (provider === undefined)
    return `pass config: { cache_control: ${ephemeral} } to the model's layer. With toolscope agent, ${markAtGateway}`
  const anthropicOptions = `{ anthropic: { cacheControl: ${ephemeral} } }`
  if (provider === "amazon-bedrock") return adviseMarkOnLastMessage('{ bedrock: { cachePoint: { type: "default" } } }')
  if (/bedrock|vertex/i.test(provider)) return adviseMarkOnLastMessage(anthropicOptions)
  const readsAnthropicOptions = /^gateway$|anthropic|\.messages$/.test(provider)
  return readsAnthropicOptions
    ? `pass providerOptions: ${anthropicOptions} to AiSdkModel.layer, createChats or streamText`
    : `use @ai-sdk/anthropic with providerOptions: ${anthropicOptions}, or ${markAtGateway}`
}

/** Finds fields such as `cache_read_input_tokens`, `cacheReadInputTokens` and `prompt_tokens_details.cached_tokens`. */
const listCacheCounts = (fields: unknown): ReadonlyArray<number> =>
  Object.entries(isObject(fields) ? fields : {}).flatMap(([key, value]) =>
    key.startsWith("cache") && isNumber(value) ? [value] : listCacheCounts(value)
  )

/** Returns `undefined` if the host has reported no count. Most packages turn that into zero, so the raw usage decides. */
const wasCached = ({ cachedTokens, rawUsage }: ClaudeRequest): boolean | undefined => {
  if (cachedTokens !== undefined && cachedTokens > 0) return true
  if (!isObject(rawUsage)) return cachedTokens === undefined ? undefined : false
  const counts = listCacheCounts(rawUsage)
  return counts.length === 0 ? undefined : counts.some((count) => count > 0)
}

/** Counts the tokens that one run has sent to Claude more than once. */
export class CacheWatch {
  private previous: ClaudeRequest | undefined
  private resentTokens = 0
  private isDone = false

  /** Whether the run has asked Claude, and may still get the warning. */
  get isCounting(): boolean {
    return this.previous !== undefined && !this.isDone
  }

  record(request: ClaudeRequest): void {
    this.isDone ||= request.isMarked === true || wasCached(request) === true
    if (this.isDone) return
    this.resentTokens += countResentTokens(this.previous, request)
    this.previous = request
    if (this.resentTokens <= maxResentTokens) return
    this.isDone = true
    warnOnce(
      `a run has resent over ${maxResentTokens / 1_000},000 tokens to Claude, and none was cached, so each was billed in full. To cache the prompt, ${adviseCaching(request.provider)}`
    )
  }
}

const countResentTokens = (previous: ClaudeRequest | undefined, request: ClaudeRequest): number => {
  // A request whose conversation has not grown is about something else, or follows a summary.
  if (previous === undefined || request.conversationLength <= previous.conversationLength) return 0
  const resentTokens = Math.min(previous.inputTokens, request.inputTokens)
  // If we cannot see the marks, only a long prompt that the host reports as uncached proves that it had none.
  const isLongAndUncached = resentTokens >= alwaysCacheableTokens && wasCached(request) === false
  return request.isMarked === false || isLongAndUncached ? resentTokens : 0
}
