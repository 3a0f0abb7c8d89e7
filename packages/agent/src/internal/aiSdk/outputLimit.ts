/**
 * The most output that the settings of the AI SDK let a provider bill for one request.
 */
export interface Limited {
  readonly maxOutputTokens?: number | undefined
  readonly providerOptions?: { readonly [provider: string]: object } | undefined
}

interface Thoughts {
  readonly budgetTokens?: number
}

/** The packages of Anthropic and Bedrock add the budget for thoughts to `maxOutputTokens`. */
export const outputLimitOf = ({ maxOutputTokens, providerOptions }: Limited): number | undefined => {
  if (maxOutputTokens == null) return undefined
  const budgets = Object.values(providerOptions ?? {}).map((options) => {
    const { reasoningConfig, thinking } = Object(options) as Record<string, Thoughts | undefined>
    return (thinking ?? reasoningConfig)?.budgetTokens ?? 0
  })
  return maxOutputTokens + Math.max(0, ...budgets)
}
