/**
 * The tools of one request. The agent has listed them; the definitions of the AI SDK add whatever the agent does not know.
 *
 * Anthropic has a wait tool, and the agent has its own for other providers.
 *
 * The agent's own tools are `fanout`, with which the model writes a plan, `toolscope_read_more`, which reads the rest
 * of a cut result, and those that wait for async calls or stop them.
 */
import { stopName, waitName } from "@toolscope/agent/internal/shared/chats"
import { asSchema, jsonSchema, type LanguageModel, type ToolSet } from "ai"
import { memoize } from "effect/Function"
import { isObject } from "effect/Predicate"
import { isMarkedAsync, isWaitTool, hasRunningStatus } from "../../asyncTools.ts"

export type Model = Extract<LanguageModel, { readonly specificationVersion: "v4" }>
export type Request = Parameters<Model["doStream"]>[0]
export type ListedTool = NonNullable<Request["tools"]>[number]
type Definition = ToolSet[string]

const getInputSchema = memoize((definition: Definition) => asSchema(definition.inputSchema))

const toSdkTool = (listed: ListedTool, definition: Definition | undefined): object => {
  if (definition?.type === "provider") return definition
  if (listed.type === "provider") return { ...listed, inputSchema: jsonSchema({}) }
  if (definition === undefined) return { ...listed, inputSchema: jsonSchema(listed.inputSchema) }
  const ownSchema = getInputSchema(definition)
  // The agent's schema may have an optional parameter of ours. Strict mode allows none, so it gets the tool's own
  // schema.
  const inputSchema =
    definition.strict === true
      ? ownSchema
      : jsonSchema(listed.inputSchema, { ...(ownSchema.validate && { validate: ownSchema.validate }) })
  return { ...listed, ...definition, description: listed.description, inputSchema }
}

/**
 * Removes the mark `async`. Anthropic's package refuses a marked tool without Anthropic's wait tool, which is missing
 * if a step has switched it off, or if the model has no async tools.
 */
const withoutAsyncMark = (tool: Pick<Definition, "providerOptions">): object => {
  if (!isMarkedAsync(tool)) return tool
  const { async: _, ...anthropic } = tool.providerOptions!["anthropic"]!
  return { ...tool, providerOptions: { ...tool.providerOptions, anthropic } }
}

export const toToolSet = (listed: ReadonlyArray<ListedTool>, sdkTools: ReadonlyMap<string, Definition>): ToolSet => {
  const usesAgentWaitTool = listed.some(({ name }) => name === waitName)
  const lacksProviderWaitTool = !listed.some(isWaitTool) && [...sdkTools.values()].some(isWaitTool)
  const entries = listed.map((listedTool) => {
    const tool = toSdkTool(listedTool, sdkTools.get(listedTool.name))
    return [listedTool.name, usesAgentWaitTool || lacksProviderWaitTool ? withoutAsyncMark(tool) : tool]
  })
  return Object.fromEntries(entries) as ToolSet
}

export const isAnyWaitTool = (tool: ListedTool): boolean => tool.name === waitName || isWaitTool(tool)

const isAgentTool = (tool: ListedTool): boolean =>
  isAnyWaitTool(tool) || ["fanout", "toolscope_read_more", stopName].includes(tool.name)

/** The agent's own tools that a step may call, whatever the application has chosen. */
export const listAlwaysActive = ({ tools = [] }: Request): ReadonlyArray<string> =>
  tools.some(isAnyWaitTool) ? ["toolscope_read_more", waitName] : ["toolscope_read_more"]

/** Claude needs each tool that has had a running result, even while it is not active. */
export const listToolsEverRunning = ({ prompt }: Request): ReadonlyArray<string> =>
  prompt
    .flatMap((message) => (message.role === "tool" ? message.content : []))
    .flatMap((part) => (part.type === "tool-result" && hasRunningStatus(part) ? part.toolName : []))

/** Keeps the tools with these names. The agent's own tools stay as long as any other does. */
export const filterActiveTools = (
  listed: ReadonlyArray<ListedTool>,
  names: ReadonlyArray<string>
): ReadonlyArray<ListedTool> => {
  const activeTools = listed.filter((listedTool) => isAgentTool(listedTool) || names.includes(listedTool.name))
  return activeTools.every(isAgentTool) ? [] : activeTools
}

/** A provider may define a tool whose input is plain text. The agent stores such an input as the `value` of an object. */
export const inputForProvider = (definition: Definition | undefined, input: unknown): unknown =>
  definition?.type === "provider" && isObject(input) && Object.keys(input).join() === "value" ? input["value"] : input

export const inputForAgent = (definition: Definition | undefined, text: string): string =>
  definition?.type === "provider" && text.startsWith('"') ? `{"value":${text}}` : text

const isDeferredByProvider = (tool: ListedTool): boolean =>
  tool.type === "function" &&
  Object.values(tool.providerOptions ?? {}).some((options) => options["deferLoading"] === true)

/** The tools that the model is sure to read. Under any other choice than "auto", some packages send fewer. */
export const listDeclared = ({ toolChoice, tools = [] }: Request): ReadonlyArray<string> =>
  (toolChoice?.type ?? "auto") === "auto"
    ? tools.filter((tool) => !isDeferredByProvider(tool)).map(({ name }) => name)
    : []
