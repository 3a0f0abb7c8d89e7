/**
 * Keeps the tools that one provider runs away from the models of another. All models of a fallback list get the same tools, and
 * Google's package sends no tool at all, not even the agent's, if a request has a provider's tool that it does not know.
 *
 * - **In doubt, a tool stays.** A proxy or a middleware may run any tool, so we remove one only from a model whose vendor we can tell.
 */
import type * as Sdk from "@ai-sdk/provider"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Record from "effect/Record"
import { isToolSearch } from "../tools/deferred.ts"
import type { ModelIdentity } from "./isUnwrapped.ts"

type Request = Sdk.LanguageModelV4CallOptions
type RequestTool = NonNullable<Request["tools"]>[number]

/**
 * Recognises the models that accept a vendor's tools, in the text "PROVIDER MODEL". The id of a tool starts with its
 * vendor. A model may match several, as Claude does behind a proxy for OpenAI's Responses API.
 */
const modelPatternByVendor: Readonly<Record<string, RegExp>> = {
  anthropic: /anthropic|claude|\.messages /i,
  google: /google|gemini/i,
  openai: /openai|azure|\.responses /i,
  xai: /\bxai|\bgrok/i
}

const isForeignTool = ({ modelId, provider }: ModelIdentity, tool: RequestTool): boolean => {
  if (tool.type !== "provider") return false
  const knownVendors = Object.keys(modelPatternByVendor)
  const modelVendors = knownVendors.filter((vendor) => modelPatternByVendor[vendor]!.test(`${provider} ${modelId}`))
  const toolVendor = tool.id.split(".")[0]!
  if (modelVendors.length === 0 || modelVendors.includes(toolVendor)) return false
  // A host may add tools of its own to any vendor's model, as the AI SDK's gateway does. Google's package knows none of them.
  return knownVendors.includes(toolVendor) || provider.startsWith("google.")
}

const hasToolSearch = (tools: ReadonlyArray<RequestTool>): boolean =>
  tools.some((tool) => tool.type === "provider" && isToolSearch(tool))

const withoutDeferral = (tool: RequestTool): RequestTool => {
  if (tool.type !== "function" || tool.providerOptions === undefined) return tool
  const providerOptions = Record.map(tool.providerOptions, (options) => Record.remove(options, "deferLoading"))
  return { ...tool, providerOptions }
}

export const withoutForeignTools = (model: ModelIdentity, request: Request): Request => {
  const { toolChoice: _, tools = [], ...requestWithoutTools } = request
  const foreignTools = tools.filter((tool) => isForeignTool(model, tool))
  if (foreignTools.length === 0) return request
  for (const { name } of foreignTools)
    warnOnce(`${model.modelId} cannot use the tool "${name}" of another provider, so it is asked without that tool`)
  const keptTools = tools.filter((tool) => !foreignTools.includes(tool))
  if (keptTools.length === 0) return requestWithoutTools
  // Without its search, the model could never find a deferred tool, so it gets them all at once.
  const hasLostSearch = hasToolSearch(foreignTools) && !hasToolSearch(keptTools)
  return { ...request, tools: hasLostSearch ? keptTools.map(withoutDeferral) : keptTools }
}
