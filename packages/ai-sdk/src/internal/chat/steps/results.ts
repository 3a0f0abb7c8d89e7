/**
 * The steps that the callbacks of the SDK read. They derive from the stored model responses, whose type is `Answer`,
 * so they are the same after a restart.
 *
 * A step's *facts*, such as its usage and its model, are stored as `answer.step`.
 */
import {
  type Answer,
  hasCaveat,
  toNativeAsyncForm,
  toSdkPrompt,
  type Result
} from "@toolscope/agent/internal/shared/chats"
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
export interface StepFacts extends Pick<
  Step,
  "finishReason" | "model" | "providerMetadata" | "rawFinishReason" | "sources" | "usage" | "warnings"
> {
  readonly performance: Partial<Step["performance"]>
  readonly response: { readonly id: string; readonly modelId: string; readonly timestamp: Date | string }
}

/**
 * Converts the agent's messages for the SDK, whose messages accept everything that a provider's have. If the name of
 * the provider's wait tool is given, async calls get the SDK's form.
 */
export const toModelMessages = (
  { content }: Parameters<typeof toSdkPrompt>[0],
  waitToolName?: string
): Array<ModelMessage> => toSdkMessages(content, waitToolName)

/** Every async result gets the provider's own form. */
const isAlwaysNative = (): boolean => true

const toSdkMessages = (
  content: Answer["messages"]["content"],
  waitToolName: string | undefined
): ReturnType<typeof toSdkPrompt> =>
  toSdkPrompt({
    content: waitToolName === undefined ? content : toNativeAsyncForm(content, waitToolName, isAlwaysNative)
  })

const toStepContent = (answer: Answer, waitToolName: string | undefined): ReadonlyArray<Content> => {
  const parts = toSdkMessages(answer.messages.content, waitToolName).flatMap((message) =>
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
    const outcome = output.type.startsWith("error") ? { type: "tool-error", error: value } : { output: value }
    return { ...call, ...outcome, input: inputs.get(part.toolCallId), providerExecuted: true, providerMetadata }
  }) as ReadonlyArray<Content>
}

/** The value of a result, without the warning that the model reads beside it. */
export const unwrapValue = ({ result }: Result): unknown => (hasCaveat(result) ? result.value : result)

/** `executeValues` has what `execute` has returned in this process. The log has only what `toModelOutput` has made of that. */
export const toToolOutputs = (
  findInput: (call: string) => unknown,
  results: ReadonlyArray<Result>,
  executeValues: ReadonlyMap<string, unknown>
): ReadonlyArray<Content & Part> =>
  results.map((result) => {
    const { id, isFailure, name } = result
    const call = { toolCallId: id, toolName: name, input: findInput(id) }
    if (!isFailure)
      return {
        type: "tool-result",
        ...call,
        output: executeValues.has(id) ? executeValues.get(id) : unwrapValue(result)
      }
    const { message = "the call has failed" } = Object(result.result) as { readonly message?: string }
    return { type: "tool-error", ...call, error: new Error(message, { cause: result.result }) }
  })

/**
 * The defaults for a response that has no stored facts: it comes from an earlier release, or from a service without
 * callbacks.
 */
const makeDefaultFacts = ({ finish, usage }: Answer): StepFacts => ({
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

export const makeStep = (
  answer: Answer,
  outputs: ReadonlyArray<Content>,
  {
    messages,
    ...stepFields
  }: Pick<Step, "callId" | "request" | "runtimeContext" | "stepNumber"> & { readonly messages: Array<ModelMessage> },
  waitToolName?: string
): Step => {
  const { model, performance, response, sources, ...facts } = {
    ...makeDefaultFacts(answer),
    ...(answer.step as object)
  }
  return new DefaultStepResult<ToolSet, ChatContext>({
    ...stepFields,
    ...model,
    ...facts,
    toolsContext: {},
    content: [...toStepContent(answer, waitToolName), ...sources, ...outputs],
    performance: { stepTimeMs: performance.responseTimeMs, toolExecutionMs: {}, ...performance } as Step["performance"],
    response: { ...response, timestamp: new Date(response.timestamp), messages: messages as never }
  }) as Step
}

const concatenatedFields = [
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
export const makeEndEvent = (steps: ReadonlyArray<Step>, stoppedBy: string): Pick<Step, "finishReason" | "usage"> => {
  const finalStep = steps.at(-1)!
  const usage = steps.map(({ usage }) => usage).reduce(addLanguageModelUsage, createNullLanguageModelUsage())
  const totals = {
    ...Object.fromEntries(
      concatenatedFields.map((name) => [name, steps.flatMap((step): ReadonlyArray<unknown> => step[name] ?? [])])
    ),
    responseMessages: steps.flatMap(({ response }) => response.messages),
    totalUsage: usage,
    steps: [...steps],
    finalStep,
    stoppedBy
  }
  const { reasoning, reasoningText, text } = finalStep
  return Object.assign(Struct.omit(finalStep, ["performance"]), totals, { reasoning, reasoningText, text, usage })
}
