/**
 * A request of `effect/ai`, in the types of the AI SDK.
 */
import type * as Sdk from "@ai-sdk/provider"
import * as Predicate from "effect/Predicate"
import { AiTool, type LanguageModel, type Prompt } from "../effectAi.ts"
import { carriedIn } from "./carried.ts"

type Options = { readonly [provider: string]: unknown }

/** Our own options may hold long texts, which a gateway would send on. */
const optionsOf = (options: Options): { readonly providerOptions?: Sdk.SharedV4ProviderOptions } => {
  const entries = Object.entries(options).filter(
    ([name, value]) => name !== "toolscope" && name !== "effect/ai" && Predicate.isObject(value)
  )
  return entries.length === 0 ? {} : { providerOptions: Object.fromEntries(entries) as Sdk.SharedV4ProviderOptions }
}

/** A log stores a URL as text. Base64 has no colon, so the two cannot be confused. */
const dataOf = (data: Prompt.FilePart["data"]): Sdk.SharedV4FileData => {
  if (data instanceof Uint8Array) return { type: "data", data }
  const text = String(data)
  const inline = /^data:[^,]*;base64,/.exec(text)
  if (inline !== null) return { type: "data", data: text.slice(inline[0].length) }
  return /^[a-z][a-z\d+.-]{0,30}:/i.test(text) ? { type: "url", url: new URL(text) } : { type: "data", data: text }
}

const contentOf = (
  part: Prompt.TextPart | Prompt.FilePart
): Sdk.LanguageModelV4TextPart | Sdk.LanguageModelV4FilePart =>
  part.type === "text"
    ? { type: "text", text: part.text, ...optionsOf(part.options) }
    : {
        type: "file",
        mediaType: part.mediaType,
        data: dataOf(part.data),
        ...(part.fileName === undefined ? {} : { filename: part.fileName }),
        ...optionsOf(part.options)
      }

export const outputOf = (result: unknown, isFailure: boolean): Sdk.LanguageModelV4ToolResultOutput =>
  typeof result === "string"
    ? { type: isFailure ? "error-text" : "text", value: result }
    : { type: isFailure ? "error-json" : "json", value: (result ?? null) as Sdk.JSONValue }

const partsOf = (part: Prompt.Part): ReadonlyArray<object> => {
  const options = optionsOf(part.options)
  switch (part.type) {
    case "text":
    case "file":
      return [contentOf(part)]
    case "reasoning":
      return [carriedIn(part.options) ?? { type: "reasoning", text: part.text, ...options }]
    case "tool-call": {
      const { id, name, params, providerExecuted } = part
      return [{ type: "tool-call", toolCallId: id, toolName: name, input: params, providerExecuted, ...options }]
    }
    case "tool-result": {
      const { id, isFailure, modelOutput, name, result } = part
      const output = modelOutput ? { type: "content", value: modelOutput.map(contentOf) } : outputOf(result, isFailure)
      return [{ type: "tool-result", toolCallId: id, toolName: name, output, ...options }]
    }
    default:
      // approvals concern only the application
      return []
  }
}

const messagesOf = ({ content }: Prompt.Prompt): Sdk.LanguageModelV4Prompt =>
  content.flatMap((message) => {
    const content = message.role === "system" ? message.content : message.content.flatMap(partsOf)
    const made = { role: message.role, content, ...optionsOf(message.options) }
    return content.length === 0 ? [] : [made as Sdk.LanguageModelV4Message]
  })

const toolOf = (tool: AiTool.Any): Sdk.LanguageModelV4FunctionTool | Sdk.LanguageModelV4ProviderTool => {
  const name = tool.name as string
  if (AiTool.isProviderDefined(tool)) return { type: "provider", id: tool.id, name, args: { ...(tool.args as object) } }
  const [description, strict] = [AiTool.getDescription(tool), AiTool.getStrictMode(tool)]
  return {
    type: "function",
    name,
    inputSchema: AiTool.getJsonSchema(tool),
    ...(description === undefined || description === "" ? {} : { description }),
    ...(strict === undefined ? {} : { strict })
  }
}

const choiceOf = (choice: LanguageModel.ToolChoice<string>): Sdk.LanguageModelV4ToolChoice => {
  if (typeof choice === "string") return { type: choice }
  return "tool" in choice ? { type: "tool", toolName: choice.tool } : { type: choice.mode ?? "auto" }
}

/** `provided` are the tools that the provider runs. They come first, because they never change. */
export const requestOf = (
  { prompt, responseFormat, toolChoice, tools: own }: LanguageModel.ProviderOptions,
  provided: ReadonlyArray<Sdk.LanguageModelV4ProviderTool>
): Sdk.LanguageModelV4CallOptions => {
  const allowed = typeof toolChoice === "object" && "oneOf" in toolChoice ? toolChoice.oneOf : undefined
  const tools = [...provided, ...own.map(toolOf)].filter(({ name }) => allowed?.includes(name) ?? true)
  return {
    prompt: messagesOf(prompt),
    ...(tools.length > 0 && { tools, toolChoice: choiceOf(toolChoice) }),
    ...(responseFormat.type === "json" && {
      responseFormat: {
        type: "json",
        name: responseFormat.objectName,
        schema: AiTool.getJsonSchemaFromSchema(responseFormat.schema)
      }
    })
  }
}
