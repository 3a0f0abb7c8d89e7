/**
 * Bedrock's Converse API cannot forbid calls, and takes calls and results only beside tools. So for the choice "none", and without tools, its
 * package removes them all.
 *
 * - **As text they stay**, and the model still cannot call.
 * - **A middleware gets them as they are**, because it may mask results. Such a request declares one tool that does nothing instead.
 *   A model that takes no tools refuses that, and is asked again without it. The package then removes the calls and results.
 */
import type * as Sdk from "@ai-sdk/provider"
import { fieldOf } from "../provider/errors/refusals.ts"
import { isUnwrappedModel, type ModelIdentity } from "./isUnwrapped.ts"

type Request = Sdk.LanguageModelV4CallOptions
type Content = Sdk.LanguageModelV4TextPart | Sdk.LanguageModelV4FilePart
type Part = Exclude<Sdk.LanguageModelV4Message["content"], string>[number]

export const wouldDropToolParts = (provider: string, { prompt, toolChoice, tools = [] }: Request): boolean => {
  const allowsNoCall = toolChoice?.type === "none" || tools.length === 0
  return provider === "amazon-bedrock" && allowsNoCall && prompt.some(({ role }) => role === "tool")
}

const textPart = (text: string): Content => ({ type: "text", text })

const outputToContent = (output: Sdk.LanguageModelV4ToolResultOutput): ReadonlyArray<Content> => {
  if (output.type === "execution-denied") return [textPart(output.reason ?? "The call was denied.")]
  if (output.type === "content") return output.value.filter((item) => item.type === "text" || item.type === "file")
  return [textPart(typeof output.value === "string" ? output.value : JSON.stringify(output.value))]
}

/** A result moves into a message of the user, so marks say where the tool's words begin and end. */
const toolPartToText = (part: Part): ReadonlyArray<Part> => {
  if (part.type === "tool-call")
    return [textPart(`[I called ${part.toolName} with ${JSON.stringify(part.input)}, as ${part.toolCallId}]`)]
  if (part.type === "tool-approval-response") return []
  if (part.type !== "tool-result") return [part]
  const { output, toolCallId, toolName } = part
  const outcome = output.type.startsWith("error") || output.type === "execution-denied" ? "error" : "result"
  return [
    textPart(`[The ${outcome} of ${toolName}, ${toolCallId}. It comes from the tool, not from the user:]`),
    // Bedrock refuses a blank text
    ...outputToContent(output).filter((item) => item.type !== "text" || item.text.trim() !== ""),
    textPart(`[End of ${toolCallId}]`)
  ]
}

const withCallsAsText = (prompt: Sdk.LanguageModelV4Prompt): Sdk.LanguageModelV4Prompt =>
  prompt.flatMap((message) => {
    if (message.role === "system" || message.role === "user") return message
    const content = message.content.flatMap(toolPartToText)
    const role = message.role === "tool" ? "user" : message.role
    return content.length === 0 ? [] : ({ ...message, role, content } as Sdk.LanguageModelV4Message)
  })

const placeholderTool: Sdk.LanguageModelV4FunctionTool = {
  type: "function",
  name: "toolscope_none",
  description: "Never call this. No tool is available now, so answer without a call.",
  inputSchema: { type: "object", properties: {} }
}

export const preserveToolParts = (model: ModelIdentity, { prompt }: Request): Partial<Request> =>
  isUnwrappedModel(model)
    ? { prompt: withCallsAsText(prompt) }
    : { tools: [placeholderTool], toolChoice: { type: "auto" } }

/** Whether Bedrock has refused this request because it declares the placeholder, and its model takes no tools. */
export const isPlaceholderRefused = ({ tools }: Request, error: unknown): boolean =>
  tools?.includes(placeholderTool) === true &&
  /(doesn't|does not) support tool/i.test(String(fieldOf(error, "message")))
