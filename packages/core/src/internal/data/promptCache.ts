/**
 * Warns if a run pays again and again for the same prompt. Claude caches a prompt only up to a *cache mark*, and Toolscope
 * adds none, because a marked prompt that is never reused costs more. This module lives in the core because the agent and
 * the adapter for the AI SDK both need it.
 *
 * - **Only live requests count.** A replay sends nothing, so its callers record nothing.
 * - **One mark or one cached token ends the watch**, because the application then knows about caching.
 */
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
  /** The tokens that were read from the cache or written to it. */
  readonly cachedTokens: number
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
    this.isDone ||= request.isMarked === true || request.cachedTokens > 0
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
  // If we cannot see the marks, only a long prompt that was not cached proves that it had none.
  const mayHaveIgnoredMark = request.isMarked === undefined && resentTokens < alwaysCacheableTokens
  return mayHaveIgnoredMark ? 0 : resentTokens
}
