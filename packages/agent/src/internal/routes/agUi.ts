/**
 * Handles the requests of the AG-UI protocol. A client sends its whole history, but we trust only three things in it:
 * the user's messages at its end, replies to open questions, and the results of calls that wait for the browser. A run
 * without any of these joins the last answer.
 *
 * A *browser tool* runs on the client: its call is a question of the kind `browser`, whose reply is the result.
 */
import type { Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { fanoutName } from "../provider/names.ts"
import { renderAgUiMessages, resultMessageId } from "./agUiMessages.ts"
import { AgUi } from "./agUiSchema.ts"
import { AgUiStream } from "./agUiStream.ts"
import { browserTool } from "./browser.ts"
import { callsOf, type Exchanges, hasFailed } from "./exchanges.ts"
import {
  readJsonBody,
  ChatId,
  buildMessageContext,
  eventStreamResponse,
  OnPost,
  type Protocol,
  type Refusal,
  refuse
} from "./http.ts"
import { readExchanges } from "./readExchanges.ts"
import type { UserMessage } from "./userMessage.ts"
import {
  streamAnswer,
  submitReplies,
  type QuestionReply,
  sendMessage,
  type FindExchange,
  type ChatRequest
} from "./chatRequests.ts"

const RequestBody = Schema.Struct({ ...AgUi.RunAgentInput.fields, threadId: ChatId })

const ClientTool = Schema.Struct({
  name: Schema.String.check(Schema.isPattern(/^(?!toolscope_)[\w.-]{1,128}$/)),
  description: Schema.String,
  parameters: Schema.optionalKey(Schema.JsonObject)
})
const isClientTool = Schema.is(ClientTool)
const decodeClientTools = Schema.decodeUnknownOption(
  Schema.Struct({ agUi: Schema.Struct({ tools: Schema.Array(ClientTool) }) })
)

/** The schema accepts any value, because the browser checks the parameters of its own tools. */
const toBrowserTool = ({ description, name, parameters = {} }: typeof ClientTool.Type): Tool.Any => {
  const schema = { type: "object", properties: {}, ...parameters }
  const jsonSchema = { input: () => schema, output: () => schema }
  const standardSchema = { version: 1, vendor: "ag-ui", validate: (value: unknown) => ({ value }), jsonSchema } as const
  return browserTool(name, { description, parameters: { "~standard": standardSchema } })
}

/**
 * Adds the tools that the client has declared in the context of its message. A tool whose name is taken is left out,
 * so that a client can neither replace a tool of the server nor break the chat.
 */
export const withClientTools = (
  context: Schema.Json | undefined,
  serverTools: ReadonlyArray<Tool.Any>
): ReadonlyArray<Tool.Any> => {
  const takenNames = new Set([fanoutName, "run_code", ...serverTools.map(({ name }) => name)])
  const clientTools = Option.getOrUndefined(decodeClientTools(context))?.agUi.tools ?? []
  const claimName = (name: string): boolean => {
    if (takenNames.has(name)) return false
    takenNames.add(name)
    return true
  }
  return [...serverTools, ...clientTools.filter(({ name }) => claimName(name)).map(toBrowserTool)]
}

const toMessagePart = (part: AgUi.ContentPart): UserMessage["parts"][number] => {
  if (part.type === "text") return { type: "text", text: part.text }
  const { mimeType = part.type === "document" ? "application/pdf" : `${part.type}/*`, type, value } = part.source
  const urlBySourceType = {
    data: `data:;base64,${value.replace(/^data:[^,]*;base64,/, "")}`,
    url: value,
    file: "file:"
  }
  return { type: "file", mediaType: mimeType, url: urlBySourceType[type] }
}

const fromAgUiMessage = ({ content, id }: AgUi.UserMessage): UserMessage => ({
  id,
  parts: typeof content === "string" ? [{ type: "text", text: content }] : content.map(toMessagePart)
})

/**
 * The user's messages after the last answer. If there are none and that answer has failed, returns its message, so
 * that the run tries again.
 */
const listNewUserMessages = (
  messages: ReadonlyArray<AgUi.Message>,
  { last: lastExchange }: Exchanges
): ReadonlyArray<AgUi.UserMessage> => {
  const lastAnswerIndex = messages.findLastIndex(({ role }) => role === "assistant" || role === "tool")
  const filterUserMessages = (list: typeof messages) => list.filter((message) => message.role === "user")
  const unanswered = filterUserMessages(messages.slice(lastAnswerIndex + 1))
  return unanswered.length === 0 && hasFailed(lastExchange)
    ? filterUserMessages(messages).filter(({ id }) => id === lastExchange!.id)
    : unanswered
}

const decodeApproval = Schema.decodeUnknownOption(
  Schema.Union([
    Schema.Boolean,
    Schema.Struct({
      approved: Schema.Boolean,
      always: Schema.optionalKey(Schema.Unknown),
      editedArgs: Schema.optionalKey(Schema.Json),
      reason: Schema.optionalKey(Schema.String)
    })
  ])
)

const denyWithoutReason = (question: QuestionReply["question"]): QuestionReply => ({ question, denied: undefined })

const readQuestionReplies = Effect.fnUntraced(function* (
  { messages, resume = [] }: AgUi.RunAgentInput,
  exchanges: Exchanges
): Effect.fn.Return<ReadonlyArray<QuestionReply>, Refusal> {
  const replies: Array<QuestionReply> = []
  for (const { interruptId, payload = null, status } of resume) {
    const question = exchanges.openQuestions.get(interruptId)
    if (question === undefined) continue
    const approval = Option.getOrUndefined(decodeApproval(payload))
    if (status === "cancelled") replies.push(denyWithoutReason(question))
    else if (question.kind !== "approval") replies.push({ question, answer: payload as Schema.Json })
    else if (approval === undefined)
      return yield* refuse(400, `the payload for ${interruptId} must be { approved: boolean }`)
    else {
      const {
        always,
        approved,
        editedArgs: params,
        reason
      } = Predicate.isBoolean(approval) ? { approved: approval } : approval
      const approvalOptions = { ...(params !== undefined && { params }), ...(always === true && { always }) }
      const answer = Object.keys(approvalOptions).length === 0 ? true : { approved: true, ...approvalOptions }
      replies.push(approved ? { question, answer } : { question, denied: reason })
    }
  }
  for (const { id, question } of exchanges.all.flatMap(callsOf)) {
    if (question?.state !== "open" || question.kind !== "browser") continue
    const result = messages.findLast(
      (message): message is AgUi.ToolMessage => message.role === "tool" && message.toolCallId === id
    )
    // A message with this id came from us, and not from the browser's tool.
    if (result === undefined || result.id === resultMessageId(id)) continue
    const output = result.content as Schema.Json
    replies.push({ question, answer: result.error === undefined ? { output } : { error: result.error } })
  }
  return replies
})

export const agUi: Protocol = {
  path: "/api/ag-ui",
  messages: ({ all }, { showErrors }) => renderAgUiMessages(all, showErrors),
  post: Effect.fnUntraced(function* (request) {
    const input = yield* readJsonBody(request, RequestBody)
    const { messages, runId, threadId, tools } = input
    yield* OnPost.useSync((notifyPost) => notifyPost(threadId, request.owner))
    const invalidTool = tools.find((tool): boolean => !isClientTool(tool))
    if (invalidTool !== undefined)
      return yield* refuse(
        400,
        `the tool ${JSON.stringify(invalidTool.name)} needs a name of letters, digits, _ and -, and a JSON Schema`
      )
    const exchanges = yield* readExchanges(request, threadId)
    const clientContext = { tools, context: input.context, state: input.state ?? null } as Schema.JsonObject
    const forwardedProps = Predicate.isObject(input.forwardedProps) ? (input.forwardedProps as Schema.JsonObject) : {}
    const chatRequest: ChatRequest = { ...request, id: threadId, exchanges }
    const newMessages = yield* Effect.forEach(listNewUserMessages(messages, exchanges), (message) =>
      Effect.map(buildMessageContext(request, threadId, forwardedProps, message), (context) => ({
        ...fromAgUiMessage(message),
        context: Object.assign({}, context, { agUi: clientContext })
      }))
    )
    const replies = yield* readQuestionReplies(input, exchanges)
    yield* submitReplies(chatRequest, replies)
    let findExchange: FindExchange | undefined = exchanges.last && (() => exchanges.last)
    for (const message of newMessages) {
      const isLastOrUnsent = message === newMessages.at(-1) || !exchanges.messageKeys.has(message.id)
      if (isLastOrUnsent) findExchange = yield* sendMessage({ ...chatRequest, context: message.context }, message)
    }
    const events =
      findExchange === undefined
        ? Stream.succeed<AgUi.Event>({ type: "RUN_FINISHED", threadId, runId, outcome: { type: "success" } })
        : streamAnswer(chatRequest, findExchange, new AgUiStream(input, exchanges, request.showErrors), replies)
    const started = Stream.succeed<AgUi.Event>({ type: "RUN_STARTED", threadId, runId })
    return eventStreamResponse(Stream.map(Stream.concat(started, events), (event) => JSON.stringify(event)))
  })
}
