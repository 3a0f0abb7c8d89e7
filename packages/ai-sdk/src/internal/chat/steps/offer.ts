/**
 * The tools of one request. The agent has listed them; the definitions of the AI SDK add whatever the agent does not know.
 */
import { stopName, waitName } from "@toolscope/agent/internal/shared/chats"
import { asSchema, jsonSchema, type LanguageModel, type ToolSet } from "ai"
import { memoize } from "effect/Function"
import { isObject } from "effect/Predicate"
import { isMarked, isWaitTool, saysRunning } from "../../asyncTools.ts"

export type Model = Extract<LanguageModel, { readonly specificationVersion: "v4" }>
export type Request = Parameters<Model["doStream"]>[0]
export type Listed = NonNullable<Request["tools"]>[number]
type Definition = ToolSet[string]

const schemaOf = memoize((definition: Definition) => asSchema(definition.inputSchema))

const toolOf = (listed: Listed, definition: Definition | undefined): object => {
  if (definition?.type === "provider") return definition
  if (listed.type === "provider") return { ...listed, inputSchema: jsonSchema({}) }
  if (definition === undefined) return { ...listed, inputSchema: jsonSchema(listed.inputSchema) }
  const own = schemaOf(definition)
  // strict mode allows no optional parameter of ours
  const inputSchema =
    definition.strict === true
      ? own
      : jsonSchema(listed.inputSchema, { ...(own.validate && { validate: own.validate }) })
  return { ...listed, ...definition, description: listed.description, inputSchema }
}

/** Anthropic's package refuses a marked tool without its wait tool, which a step may have switched off, and a model without async tools does not get. */
const withoutMark = (tool: Pick<Definition, "providerOptions">): object => {
  if (!isMarked(tool)) return tool
  const { async: _, ...anthropic } = tool.providerOptions!["anthropic"]!
  return { ...tool, providerOptions: { ...tool.providerOptions, anthropic } }
}

export const toolSetOf = (listed: ReadonlyArray<Listed>, definitions: ReadonlyMap<string, Definition>): ToolSet => {
  const isNeutral = listed.some(({ name }) => name === waitName)
  const hasLostWait = !listed.some(isWaitTool) && [...definitions.values()].some(isWaitTool)
  const entries = listed.map((one) => {
    const tool = toolOf(one, definitions.get(one.name))
    return [one.name, isNeutral || hasLostWait ? withoutMark(tool) : tool]
  })
  return Object.fromEntries(entries) as ToolSet
}

export const isWait = (tool: Listed): boolean => tool.name === waitName || isWaitTool(tool)

const isOurs = (tool: Listed): boolean =>
  isWait(tool) || ["fanout", "toolscope_read_more", stopName].includes(tool.name)

/** The agent's own tools that a step may call, whatever the application has chosen. */
export const listAlwaysActive = ({ tools = [] }: Request): ReadonlyArray<string> =>
  tools.some(isWait) ? ["toolscope_read_more", waitName] : ["toolscope_read_more"]

/** Claude needs each tool that has had a running result, even while it is not active. */
export const listEverRunning = ({ prompt }: Request): ReadonlyArray<string> =>
  prompt
    .flatMap((message) => (message.role === "tool" ? message.content : []))
    .flatMap((part) => (part.type === "tool-result" && saysRunning(part) ? part.toolName : []))

/** Our own tools stay as long as any other does. */
export const activeIn = (listed: ReadonlyArray<Listed>, names: ReadonlyArray<string>): ReadonlyArray<Listed> => {
  const kept = listed.filter((one) => isOurs(one) || names.includes(one.name))
  return kept.every(isOurs) ? [] : kept
}

/** A provider may define a tool whose input is plain text. The agent stores such an input as the `value` of an object. */
export const inputForProvider = (definition: Definition | undefined, input: unknown): unknown =>
  definition?.type === "provider" && isObject(input) && Object.keys(input).join() === "value" ? input["value"] : input

export const inputForAgent = (definition: Definition | undefined, text: string): string =>
  definition?.type === "provider" && text.startsWith('"') ? `{"value":${text}}` : text

const isDeferredByProvider = (tool: Listed): boolean =>
  tool.type === "function" && Object.values(tool.providerOptions ?? {}).some((own) => own["deferLoading"] === true)

/** The tools that the model is sure to read. Under any other choice than "auto", some packages send fewer. */
export const listDeclared = ({ toolChoice, tools = [] }: Request): ReadonlyArray<string> =>
  (toolChoice?.type ?? "auto") === "auto"
    ? tools.filter((tool) => !isDeferredByProvider(tool)).map(({ name }) => name)
    : []
