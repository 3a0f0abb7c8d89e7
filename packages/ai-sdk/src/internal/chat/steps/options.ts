/**
 * The options of `streamText` that `createChats` accepts under their own names, and the reasons why it refuses the others.
 */
import type { Output, streamText, TextStreamPart, ToolSet } from "ai"
import type { ChatContext } from "../context.ts"

type StreamTextOptions = Parameters<typeof streamText<ToolSet, ChatContext, Output.Output>>[0]

export const callbackNames = [
  "experimental_download",
  "onAbort",
  "onChunk",
  "onEnd",
  "onError",
  "onLanguageModelCallEnd",
  "onLanguageModelCallStart",
  "onStart",
  "onStepEnd",
  "onStepError",
  "onStepStart",
  "onToolExecutionEnd",
  "onToolExecutionStart",
  "onWarning",
  "prepareStep",
  "repairToolCall"
] as const

/** `modelSettings` may have these too. */
export const requestOptionNames = [
  "frequencyPenalty",
  "headers",
  "maxOutputTokens",
  "presencePenalty",
  "providerOptions",
  "reasoning",
  "seed",
  "stopSequences",
  "temperature",
  "topK",
  "topP"
] as const

/** The earlier names that the SDK still accepts. */
export const optionAliases = {
  experimental_include: "include",
  experimental_onLanguageModelCallEnd: "onLanguageModelCallEnd",
  experimental_onLanguageModelCallStart: "onLanguageModelCallStart",
  experimental_onStart: "onStart",
  experimental_onStepStart: "onStepStart",
  experimental_onToolCallFinish: "onToolExecutionEnd",
  experimental_onToolCallStart: "onToolExecutionStart",
  experimental_repairToolCall: "repairToolCall",
  experimental_telemetry: "telemetry",
  onFinish: "onEnd",
  onStepFinish: "onStepEnd",
  system: "instructions"
} as const

type OtherOptionNames =
  | "activeTools"
  | "experimental_transform"
  | "include"
  | "maxRetries"
  | "output"
  | "stopWhen"
  | "telemetry"
  | "toolCallConcurrency"
  | "toolChoice"
  | "toolOrder"

/** The options that mean what they mean in `streamText` and `toUIMessageStream`. */
export interface StepOptions extends Pick<
  StreamTextOptions,
  (typeof callbackNames | typeof requestOptionNames)[number] | keyof typeof optionAliases | OtherOptionNames
> {
  /** Callbacks get these fields in their `runtimeContext`, beside those of the {@link ChatContext}. */
  readonly runtimeContext?: object
  /** Adds to the `metadata` of an answer, which is stored. */
  readonly messageMetadata?: (options: {
    readonly part: TextStreamPart<ToolSet>
    readonly chat: ChatContext
  }) => unknown
  /** Default `true`. */
  readonly sendReasoning?: boolean
  /** Default `true`, unlike in the SDK. */
  readonly sendSources?: boolean
}

const storedConversationReason = "the server stores the conversation: bring earlier messages with chats.import"
const chatContextReason = "tools get the chat as their context: add fields with the options user and body"

/** For each option of the SDK that we refuse: why, and what to use instead. */
export const refusedOptions: Readonly<Record<string, string>> = {
  abortSignal: "an answer outlives its request: stop it with POST /ID/stop",
  allowSystemInMessages: "clients cannot send system messages: use instructions",
  consumeSseStream: "every answer is stored, and GET /ID/stream resumes it",
  experimental_refineToolInput: "an approval must show the input that runs: use a transform in the tool's inputSchema",
  experimental_sandbox: "a sandbox does not survive a restart: open it in the tool's execute",
  experimental_steering: "a message that arrives during an answer already steers it",
  experimental_toolApprovalSecret: "approvals are stored on the server, so they need no signature",
  experimental_toolCallers: "the SDK does not run the calls: use the option code",
  generateMessageId: "the id of an answer must be the same in every process",
  includeRawChunks: "it is deprecated: use include: { rawChunks: true }",
  messages: storedConversationReason,
  originalMessages: storedConversationReason,
  redactToolErrors: "the texts of errors stay on the server unless you set showErrors",
  streamRetries: "the model is asked again only until it has written text: use maxRetries",
  timeout: "an answer may wait for days: use modelSettings.timeout, and settings.NAME.timeout for a tool",
  toolsContext: chatContextReason
}
