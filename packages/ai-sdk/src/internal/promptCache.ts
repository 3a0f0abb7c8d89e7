/**
 * The warning about a prompt that Claude does not cache, for an application that calls the model itself. We see its requests
 * only as the steps that the AI SDK passes to a condition of `stopWhen`.
 */
import { CacheWatch, namesClaude } from "@toolscope/adapter/internal/shared/portable"
import type { StepResult, ToolSet } from "ai"

/** Mastra passes steps of its own, which may lack these fields. */
type Step = Partial<Pick<StepResult<ToolSet>, "model" | "usage">>

/** `stopWhenArgument` has all steps of one generation so far. */
export const warnOfUncachedSteps = (stopWhenArgument: unknown): void => {
  const { steps } = Object(stopWhenArgument) as { readonly steps?: ReadonlyArray<Step> }
  if (!Array.isArray(steps)) return
  const watch = new CacheWatch()
  for (const [index, { model, usage }] of (steps as ReadonlyArray<Step>).entries()) {
    if (!namesClaude(model?.modelId)) continue
    const { cacheReadTokens, cacheWriteTokens } = usage?.inputTokenDetails ?? {}
    const hasCacheCount = cacheReadTokens !== undefined || cacheWriteTokens !== undefined
    watch.record({
      provider: model?.provider,
      conversationLength: index,
      inputTokens: usage?.inputTokens ?? 0,
      cachedTokens: hasCacheCount ? (cacheReadTokens ?? 0) + (cacheWriteTokens ?? 0) : undefined,
      rawUsage: usage?.raw,
      // a step does not show the options of its request
      isMarked: undefined
    })
  }
}
