/**
 * Finds out whether a request went to Claude, and whether it had a cache mark, for the run's `CacheWatch`. Where we can see the
 * body of a request, the body decides, because a provider's package drops the options that it does not know.
 */
import { type CacheWatch, namesClaude } from "@toolscope/core/internal/shared/mistakes"
import * as Context from "effect/Context"
import * as HttpClient from "effect/http/HttpClient"
import { isObject, isString } from "effect/Predicate"
import type { Prompt, Response } from "../../effectAi.ts"
import { withCompatClient } from "../assumptions.ts"
import { fieldOf } from "../errors/refusals.ts"
import type { Usage } from "./usage.ts"

/** Receives the facts about one request. It is plain data for the same reason as `ReportedCostHolder`. */
export interface CacheFacts {
  /** Only a model of the AI SDK sets this. */
  provider?: string
  isClaude?: boolean
  isMarked?: boolean
  rawUsage?: unknown
}

export const CurrentCacheFacts: Context.Reference<CacheFacts | undefined> = Context.Reference<CacheFacts | undefined>(
  "@toolscope/agent/CacheFacts",
  { defaultValue: () => undefined }
)

/** `cachePoint` is Bedrock's mark, and `caching` asks Vercel's gateway to add marks. */
const markKeys = ["cache_control", "cacheControl", "cachePoint", "caching"]

/** The fields that lead to marks. The search skips all others, because parameters and results may have any key. */
const containerKeys = ["system", "toolConfig", "tools", "messages", "prompt", "content"]

const hasMarkKey = (fields: unknown): boolean => isObject(fields) && markKeys.some((key) => fields[key] != null)

/** Searches a request, its body or its messages. */
export const hasCacheMark = (value: unknown): boolean => {
  if (Array.isArray(value)) return value.some(hasCacheMark)
  if (!isObject(value)) return false
  const optionsByProvider = value["providerOptions"] ?? value["options"]
  const isMarkedInOptions = isObject(optionsByProvider) && Object.values(optionsByProvider).some(hasMarkKey)
  return hasMarkKey(value) || isMarkedInOptions || containerKeys.some((key) => hasCacheMark(value[key]))
}

/** Quotes inside a message's text are escaped, so the text cannot match. */
export const hasCacheMarkInBody = (body: unknown): boolean =>
  isString(body) ? markKeys.some((key) => body.includes(`"${key}":`)) : hasCacheMark(body)

/** Lets the provider's package fill in `facts`. */
export const withCacheFacts = <R>(
  services: Context.Context<R>,
  watch: CacheWatch,
  facts: CacheFacts
): Context.Context<R> => {
  const withFacts = Context.add(services, CurrentCacheFacts, facts)
  // Searching a body takes time, so skip that until the run has met Claude. Its first request resends nothing anyway.
  if (!watch.isCounting) return withFacts
  const searchBody = HttpClient.mapRequest((request) => {
    const { body } = request
    if (body._tag === "Uint8Array") facts.isMarked = hasCacheMarkInBody(new TextDecoder().decode(body.body))
    return request
  })
  return withCompatClient(withFacts, searchBody)
}

/**
 * A layer of `effect/ai` may not tell the name of its model, and a gateway may choose one, so we read it from the response.
 * Also keeps the host's own usage, which a package puts into the metadata under its name.
 */
export const noteResponsePart = (facts: CacheFacts, part: Response.AnyPart): void => {
  if (part.type === "response-metadata" && namesClaude(part.modelId)) facts.isClaude = true
  if (part.type === "finish")
    facts.rawUsage = Object.values(part.metadata)
      .map((fields) => fieldOf(fields, "usage"))
      .find(isObject)
}

export const recordCacheUse = (watch: CacheWatch, facts: CacheFacts, prompt: Prompt.Prompt, usage: Usage): void => {
  if (facts.isClaude !== true) return
  const { cacheReadTokens = 0, cacheWriteTokens = 0, inputTokens } = usage
  watch.record({
    provider: facts.provider,
    conversationLength: prompt.content.length,
    inputTokens,
    cachedTokens: cacheReadTokens + cacheWriteTokens,
    rawUsage: facts.rawUsage,
    // Unmarked messages prove nothing, because the settings of the model's layer may have a mark.
    isMarked: facts.isMarked ?? (hasCacheMark(prompt.content) ? true : undefined)
  })
}
