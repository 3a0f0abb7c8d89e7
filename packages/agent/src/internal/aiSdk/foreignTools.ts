/**
 * Keeps the tools that one provider runs away from the models of another. All models of a fallback list get the same tools, and
 * Google's package sends no tool at all, not even the agent's, if a request has a provider's tool that it does not know.
 *
 * - **In doubt, a tool stays.** A proxy may run any tool, so we remove one only from a model whose vendor we can tell.
 * - **A wrapped or renamed model gets every tool.** A wrapper may replace a tool or choose another model, and a name such as
 *   "azure-foundry" does not tell the package. If Google's package then warns of a foreign tool, we cancel that request, and
 *   from then on ask this model without such tools.
 */
import type * as Sdk from "@ai-sdk/provider"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { constVoid } from "effect/Function"
import * as Record from "effect/Record"
import { isToolSearch } from "../tools/deferred.ts"
import { isUnwrappedModel, type ModelIdentity } from "./isUnwrapped.ts"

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

const withoutForeignTools = (model: ModelIdentity, request: Request): Request => {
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

/** The names that the vendors' packages and the AI SDK's gateway give themselves. */
const packageNamePattern =
  /^(anthropic\.messages|google\.(generative-ai|vertex\.chat)|(openai|azure|xai)\.(chat|responses)|gateway)$/

/** Whether the names of this model tell who will answer. The gateway's option `models` lists fallbacks of any vendor. */
const isRecipientKnown = (model: ModelIdentity, { providerOptions }: Request): boolean => {
  const hasGatewayFallbacks = model.provider === "gateway" && providerOptions?.["gateway"]?.["models"] !== undefined
  return isUnwrappedModel(model) && packageNamePattern.test(model.provider) && !hasGatewayFallbacks
}

/** The packages for OpenAI's and Anthropic's APIs also serve Gemini, but drop only the foreign tool. Their names end with their API. */
const mayUseGooglePackage = ({ modelId, provider }: ModelIdentity): boolean =>
  provider.startsWith("google.") || (/gemini/i.test(modelId) && !/\.(chat|responses|messages)$/.test(provider))

/** The wrapped or renamed models that pass foreign tools on to Google's package. */
const modelsPassingToolsOn = new WeakSet<ModelIdentity>()

const warnsOfTool = (part: Sdk.LanguageModelV4StreamPart | undefined, tool: RequestTool): boolean =>
  tool.type === "provider" &&
  part?.type === "stream-start" &&
  part.warnings.some((warning) => warning.type === "unsupported" && warning.feature.includes(tool.id))

/** Calls `send` with the tools of the request that this model can use. */
export const sendUsableTools = async (
  model: ModelIdentity,
  request: Request,
  send: (request: Request) => Promise<Sdk.LanguageModelV4StreamResult>
): Promise<Sdk.LanguageModelV4StreamResult> => {
  if (isRecipientKnown(model, request) || modelsPassingToolsOn.has(model))
    return send(withoutForeignTools(model, request))
  const foreignTools = request.tools?.filter((tool) => isForeignTool(model, tool)) ?? []
  const result = await send(request)
  if (foreignTools.length === 0 || !mayUseGooglePackage(model)) return result
  const [preview, stream] = result.stream.tee()
  const previewReader = preview.getReader()
  const { value: firstPart } = await previewReader.read()
  // not awaited: the cancellation of one branch settles only when the other has ended too
  previewReader.cancel().catch(constVoid)
  if (!foreignTools.some((tool) => warnsOfTool(firstPart, tool))) return { ...result, stream }
  stream.cancel().catch(constVoid)
  modelsPassingToolsOn.add(model)
  return send(withoutForeignTools(model, request))
}
