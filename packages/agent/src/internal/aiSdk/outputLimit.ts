/**
 * The most output that the settings of the AI SDK let a provider bill for one request.
 */
import type { OutputLimits } from "../model/cost/bill.ts"
import { assumedOutputTokens } from "../provider/response/usage.ts"
import type { ModelIdentity } from "./isUnwrapped.ts"

export interface OutputLimitSettings {
  readonly reasoning?: string | undefined
  readonly maxOutputTokens?: number | undefined
  readonly providerOptions?: { readonly [provider: string]: object } | undefined
}

interface ThinkingOptions {
  readonly type?: unknown
  readonly budgetTokens?: unknown
}

interface ProviderLimitOptions {
  readonly maxCompletionTokens?: unknown
  readonly reasoningConfig?: ThinkingOptions
  readonly thinking?: ThinkingOptions
}

/**
 * Returns 0 for anything but a positive, finite number. A setting may come from an environment variable, as text or as
 * `NaN`, and some servers read 0 or -1 as no limit.
 */
const toTokenCount = (setting: unknown): number =>
  Number(setting) > 0 && Number(setting) < Infinity ? Number(setting) : 0

/** Claude up to version 4.5 thinks within a budget of tokens. Later models think within `maxOutputTokens`. */
const claudeWithBudgetPattern = /claude-(3[-.]7|(haiku|sonnet|opus)-4(?![-.][6-9]\b))/

/** The longest output of any of those models. */
const claudeMaxOutputTokens = 64_000

/** The share of a model's longest output that the AI SDK allows for thoughts, by the level of `reasoning`. */
const thinkingShareByLevel: Readonly<Record<string, number>> = {
  minimal: 0.02,
  low: 0.1,
  medium: 0.3,
  high: 0.6,
  xhigh: 0.9,
  max: 0.95
}

/** The budget for thoughts that the packages of Anthropic and Bedrock derive from `reasoning`, or 0. */
const deriveThinkingBudget = (
  { modelId, provider }: ModelIdentity,
  { providerOptions, reasoning }: OutputLimitSettings
): number => {
  // These packages pass the level on, and leave the limit as it is.
  const speaksOpenAiApi = /\.(chat|responses)$|^openrouter/.test(provider)
  if (reasoning === undefined || speaksOpenAiApi || !claudeWithBudgetPattern.test(modelId)) return 0
  const isOverridden = ["anthropic", "bedrock", "amazonBedrock"].some((name) => {
    const { reasoningConfig, thinking = reasoningConfig } = Object(providerOptions?.[name]) as ProviderLimitOptions
    return thinking?.type === "disabled" || thinking?.budgetTokens != null
  })
  return isOverridden ? 0 : Math.round(claudeMaxOutputTokens * (thinkingShareByLevel[reasoning] ?? 0))
}

/** xAI applies `maxOutputTokens` only to the visible text, also behind a gateway. Its "non-reasoning" models write nothing else. */
const thinksBeyondLimit = ({ modelId, provider }: ModelIdentity): boolean =>
  (/^xai\b/i.test(provider) || /\bgrok/i.test(modelId)) && !modelId.includes("non-reasoning")

/**
 * Returns no limit if the settings do not limit the output. The packages of Anthropic and Bedrock add the budget for
 * thoughts to `maxOutputTokens`, and that of OpenAI may replace it.
 */
export const outputLimitsOf = (model: ModelIdentity, settings: OutputLimitSettings): OutputLimits => {
  const limit = toTokenCount(settings.maxOutputTokens)
  if (limit === 0) return { outputLimit: undefined, statedOutputLimit: undefined }
  const limitsOfProviders = Object.values(settings.providerOptions ?? {}).map((options) => {
    const { maxCompletionTokens, reasoningConfig, thinking } = Object(options) as ProviderLimitOptions
    return Math.max(
      limit + toTokenCount((thinking ?? reasoningConfig)?.budgetTokens),
      toTokenCount(maxCompletionTokens)
    )
  })
  const statedOutputLimit = Math.max(limit, ...limitsOfProviders)
  const highestLimit = Math.max(limit + deriveThinkingBudget(model, settings), statedOutputLimit)
  // A limit that leaves out thoughts must not lower the reservation. A high one stays, because a quota warns of it.
  const isUnlimited = thinksBeyondLimit(model) && highestLimit < assumedOutputTokens
  return { outputLimit: isUnlimited ? undefined : highestLimit, statedOutputLimit }
}
