/**
 * The steps that the callbacks of the SDK read. They derive from the stored answers, so they are the same after a restart.
 */
import { type Answer, hasCaveat, inNativeForm, messagesOf, type Result } from "@toolscope/agent/internal/shared/chats"
import {
  type ContentPart,
  DefaultGeneratedFile,
  type ModelMessage,
  type StepResult,
  type TextStreamPart,
  type ToolSet
} from "ai"
import * as Struct from "effect/Struct"
import type { ChatContext } from "../context.ts"
import {
  addLanguageModelUsage,
  asLanguageModelUsage,
  createNullLanguageModelUsage,
  DefaultStepResult
} from "../aiInternals.ts"

export type Step = StepResult<ToolSet, ChatContext>
export type Content = ContentPart<ToolSet>
export type Part = TextStreamPart<ToolSet>

/** The facts of a step that its messages lack. */
export interface Facts extends Pick<
  Step,
  "finishReason" | "model" | "providerMetadata" | "rawFinishReason" | "sources" | "usage" | "warnings"
> {
  readonly performance: Partial<Step["performance"]>
  readonly response: { readonly id: string; readonly modelId: string; readonly timestamp: Date | string }
}

/** The SDK's messages accept everything that a provider's have. With the name of a `wait` tool, async calls have the SDK's form. */
export const modelMessagesOf = ({ content }: Parameters<typeof messagesOf>[0], wait?: string): Array<ModelMessage> =>
  inSdkForm(content, wait)

const inSdkForm = (content: Answer["messages"]["content"], wait: string | undefined): ReturnType<typeof messagesOf> =>
  messagesOf({ content: wait === undefined ? content : inNativeForm(content, wait, () => true) })

const contentOf = (answer: Answer, wait: string | undefined): ReadonlyArray<Content> => {
  const parts = inSdkForm(answer.messages.content, wait).flatMap((message) =>
    message.role === "assistant" ? message.content : []
  )
  const inputs = new Map(parts.filter((part) => part.type === "tool-call").map((call) => [call.toolCallId, call.input]))
  return parts.map(({ providerOptions: providerMetadata, ...part }): object => {
    if ("data" in part && part.data.type === "data")
      return {
        type: part.type,
        file: new DefaultGeneratedFile({ data: part.data.data, mediaType: part.mediaType }),
        providerMetadata
      }
    if (part.type !== "tool-result") return { ...part, providerMetadata }
    const { output, ...call } = part
    const value = "value" in output ? output.value : undefined
    const end = output.type.startsWith("error") ? { type: "tool-error", error: value } : { output: value }
    return { ...call, ...end, input: inputs.get(part.toolCallId), providerExecuted: true, providerMetadata }
  }) as ReadonlyArray<Content>
}

export const valueIn = ({ result }: Result): unknown => (hasCaveat(result) ? result.value : result)

/** `values` has what `execute` has returned in this process. The log has only what `toModelOutput` has made of that. */
export const outputsOf = (
  inputOf: (call: string) => unknown,
  results: ReadonlyArray<Result>,
  values: ReadonlyMap<string, unknown>
): ReadonlyArray<Content & Part> =>
  results.map((result) => {
    const { id, isFailure, name } = result
    const call = { toolCallId: id, toolName: name, input: inputOf(id) }
    if (!isFailure) return { type: "tool-result", ...call, output: values.has(id) ? values.get(id) : valueIn(result) }
    const { message = "the call has failed" } = Object(result.result) as { readonly message?: string }
    return { type: "tool-error", ...call, error: new Error(message, { cause: result.result }) }
  })

/** The facts of an answer that an earlier release has stored, or a service without callbacks. */
const guessed = ({ finish, usage }: Answer): Facts => ({
  finishReason: finish === "pause" || finish === "unknown" ? "other" : finish,
  rawFinishReason: undefined,
  model: { provider: "", modelId: "" },
  performance: {},
  providerMetadata: undefined,
  response: { id: "", modelId: "", timestamp: new Date(0) },
  sources: [],
  usage: asLanguageModelUsage({
    inputTokens: { total: usage.inputTokens },
    outputTokens: { total: usage.outputTokens }
  } as never),
  warnings: []
})

export const stepOf = (
  answer: Answer,
  outputs: ReadonlyArray<Content>,
  {
    messages,
    ...place
  }: Pick<Step, "callId" | "request" | "runtimeContext" | "stepNumber"> & { readonly messages: Array<ModelMessage> },
  wait?: string
): Step => {
  const { model, performance, response, sources, ...facts } = { ...guessed(answer), ...(answer.step as object) }
  return new DefaultStepResult<ToolSet, ChatContext>({
    ...place,
    ...model,
    ...facts,
    toolsContext: {},
    content: [...contentOf(answer, wait), ...sources, ...outputs],
    performance: { stepTimeMs: performance.responseTimeMs, toolExecutionMs: {}, ...performance } as Step["performance"],
    response: { ...response, timestamp: new Date(response.timestamp), messages: messages as never }
  }) as Step
}

const lists = [
  "content",
  "dynamicToolCalls",
  "dynamicToolResults",
  "files",
  "sources",
  "staticToolCalls",
  "staticToolResults",
  "toolCalls",
  "toolResults",
  "warnings"
] as const

/** The event of `onEnd`. */
export const summaryOf = (steps: ReadonlyArray<Step>, stoppedBy: string): Pick<Step, "finishReason" | "usage"> => {
  const finalStep = steps.at(-1)!
  const usage = steps.map(({ usage }) => usage).reduce(addLanguageModelUsage, createNullLanguageModelUsage())
  const all = {
    ...Object.fromEntries(
      lists.map((name) => [name, steps.flatMap((step): ReadonlyArray<unknown> => step[name] ?? [])])
    ),
    responseMessages: steps.flatMap(({ response }) => response.messages),
    totalUsage: usage,
    steps: [...steps],
    finalStep,
    stoppedBy
  }
  const { reasoning, reasoningText, text } = finalStep
  return Object.assign(Struct.omit(finalStep, ["performance"]), all, { reasoning, reasoningText, text, usage })
}
