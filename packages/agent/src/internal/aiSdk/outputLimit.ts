/**
 * The most output that the settings of the AI SDK let a provider bill for one request.
 */
export interface OutputLimitSettings {
  readonly maxOutputTokens?: number | undefined
  readonly providerOptions?: { readonly [provider: string]: object } | undefined
}

interface ProviderLimitOptions {
  readonly maxCompletionTokens?: unknown
  readonly reasoningConfig?: { readonly budgetTokens?: unknown }
  readonly thinking?: { readonly budgetTokens?: unknown }
}

/**
 * Returns 0 for anything but a positive, finite number. A setting may come from an environment variable, as text or as
 * `NaN`, and some servers read 0 or -1 as no limit.
 */
const toTokenCount = (setting: unknown): number =>
  Number(setting) > 0 && Number(setting) < Infinity ? Number(setting) : 0

/** The packages of Anthropic and Bedrock add the budget for thoughts to `maxOutputTokens`, and that of OpenAI may replace it. */
export const outputLimitOf = ({ maxOutputTokens, providerOptions }: OutputLimitSettings): number | undefined => {
  const limit = toTokenCount(maxOutputTokens)
  if (limit === 0) return undefined
  const limits = Object.values(providerOptions ?? {}).map((options) => {
    const { maxCompletionTokens, reasoningConfig, thinking } = Object(options) as ProviderLimitOptions
    return Math.max(
      limit + toTokenCount((thinking ?? reasoningConfig)?.budgetTokens),
      toTokenCount(maxCompletionTokens)
    )
  })
  return Math.max(limit, ...limits)
}
