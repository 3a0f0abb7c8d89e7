/**
 * The most output that the settings of the AI SDK let a provider bill for one request.
 */
export interface Limited {
  readonly maxOutputTokens?: number | undefined
  readonly providerOptions?: { readonly [provider: string]: object } | undefined
}

interface OfProvider {
  readonly maxCompletionTokens?: unknown
  readonly reasoningConfig?: { readonly budgetTokens?: unknown }
  readonly thinking?: { readonly budgetTokens?: unknown }
}

/** A number may come from a variable, as text or as `NaN`. Some servers read 0 or -1 as no limit. */
const tokensIn = (given: unknown): number => (Number(given) > 0 && Number(given) < Infinity ? Number(given) : 0)

/** The packages of Anthropic and Bedrock add the budget for thoughts to `maxOutputTokens`, and that of OpenAI may replace it. */
export const outputLimitOf = ({ maxOutputTokens, providerOptions }: Limited): number | undefined => {
  const limit = tokensIn(maxOutputTokens)
  if (limit === 0) return undefined
  const limits = Object.values(providerOptions ?? {}).map((options) => {
    const { maxCompletionTokens, reasoningConfig, thinking } = Object(options) as OfProvider
    return Math.max(limit + tokensIn((thinking ?? reasoningConfig)?.budgetTokens), tokensIn(maxCompletionTokens))
  })
  return Math.max(limit, ...limits)
}
