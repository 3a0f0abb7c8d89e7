/**
 * Converts the model's messages and the tool results of an imported conversation, from the types of the AI SDK into those of `effect/ai`.
 */
import type * as Sdk from "@ai-sdk/provider"
import { Prompt } from "../effectAi.ts"
import { asJson, fromSdkToolOutput } from "./carried.ts"

type Part = Exclude<Sdk.LanguageModelV4Message["content"], string>[number]

const importPart = (part: Part, isInAssistantMessage: boolean): Prompt.Part => {
  const options = asJson(part.providerOptions ?? {})
  if (part.type === "text" || part.type === "reasoning") return Prompt.makePart(part.type, { text: part.text, options })
  if (part.type === "file" && part.data.type === "data")
    return Prompt.filePart({ mediaType: part.mediaType, data: part.data.data, options })
  if (part.type !== "tool-call" && part.type !== "tool-result")
    // `effect/ai` has no type for this part, so an empty reasoning part carries it (see `carried.ts`).
    return Prompt.reasoningPart({ text: "", options: { toolscope: { carried: asJson(part) } } })
  const call = { id: part.toolCallId, name: part.toolName }
  if (part.type === "tool-call")
    return Prompt.toolCallPart({
      ...call,
      params: part.input ?? {},
      providerExecuted: part.providerExecuted === true,
      options
    })
  const result = fromSdkToolOutput(asJson(part.output) as typeof part.output)
  return Prompt.toolResultPart({
    ...call,
    ...result,
    providerExecuted: isInAssistantMessage,
    options: Object.assign(options, result.options)
  })
}

/** Leaves out the replies to approvals, because the provider would act on them. */
export const importSdkMessages = (messages: Sdk.LanguageModelV4Prompt): Prompt.Prompt =>
  Prompt.fromMessages(
    messages.flatMap(({ content, role }) => {
      if (role !== "assistant" && role !== "tool") return []
      const parts = content.filter(({ type }) => type !== "tool-approval-response")
      return Prompt.makeMessage(role, { content: parts.map((part) => importPart(part, role === "assistant")) as never })
    })
  )
