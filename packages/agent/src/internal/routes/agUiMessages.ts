/**
 * Renders exchanges as the messages of AG-UI: one assistant message per step, followed by the results and the
 * activities of its calls.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { AgUi } from "./agUiSchema.ts"
import { type Call, type Exchange, type Part, findEndOfEmptyAnswer } from "./exchanges.ts"
import {
  renderNoteData,
  describeCallError,
  describeAnswerError,
  isFailureOutcome,
  renderCallMetadata,
  toClientOutput
} from "./wording.ts"

const parseJson = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

/**
 * Some call parts are only placeholders for a question. AG-UI shows a question for a person as an interrupt, so of the
 * placeholders only those of browser tools become tool calls.
 */
const isShownAsToolCall = (part: Part): part is Call =>
  part.kind === "call" && (part.placeholderFor === undefined || part.question?.kind === "browser")

/**
 * Clients concatenate the streamed deltas of the arguments. So we keep the text that the model wrote, unless the call
 * is complete and that text is not JSON.
 */
const renderArguments = ({ params, argumentsText }: Call): string =>
  params === undefined || Option.isSome(parseJson(argumentsText)) ? argumentsText : JSON.stringify(params)

/** The id that we give the message with a call's result. A result that the client has written has an id of the client's. */
export const resultMessageId = (toolCallId: string): string => `result-${toolCallId}`

export const renderToolResult = (call: Call, showErrors: boolean): ReadonlyArray<AgUi.Message> => {
  if (call.end === undefined) return []
  const { change, outcome } = call.end
  const output = toClientOutput(call, call.end, showErrors)
  const outputText = typeof output === "string" ? output : JSON.stringify(output)
  const content = isFailureOutcome(outcome) ? describeCallError(call.end, showErrors) : outputText
  const { warning } = renderCallMetadata(call, showErrors)
  const metadata = { outcome, ...(change && { change }), ...(warning === undefined ? {} : { warning }) }
  return [{ id: resultMessageId(call.id), role: "tool", toolCallId: call.id, content, metadata }]
}

const renderActivity = (call: Call, showErrors: boolean): ReadonlyArray<AgUi.Message> => {
  const { id, innerCalls, progress, waitsForReviewer } = call
  if ((innerCalls ?? progress ?? waitsForReviewer) === undefined) return []
  const content = { toolCallId: id, ...renderCallMetadata(call, showErrors) }
  return [{ id: `activity-${id}`, role: "activity", activityType: "toolscope.call", content }]
}

export const renderUserMessage = ({ id, message: { files = [], text } }: Exchange): AgUi.Message => {
  const attachments = files.map(({ fileName, mediaType: mimeType, url = "" }): AgUi.ContentPart => {
    const type =
      (["image", "audio", "video"] as const).find((prefix) => mimeType.startsWith(`${prefix}/`)) ?? "document"
    return { type, source: { type: "url", value: url, mimeType }, ...(fileName && { metadata: { fileName } }) }
  })
  return { id, role: "user", content: attachments.length === 0 ? text : [{ type: "text", text }, ...attachments] }
}

export const renderAnswer = ({ answerId, parts }: Exchange, showErrors: boolean): ReadonlyArray<AgUi.Message> =>
  [...Map.groupBy(parts.values(), ({ step }) => step)].flatMap(([step, stepParts]): ReadonlyArray<AgUi.Message> => {
    const id = `${answerId}-${step}`
    const joinTexts = (kind: "reasoning" | "text"): string =>
      stepParts.map((part) => (part.kind === kind ? part.text : "")).join("")
    const reasoning = joinTexts("reasoning")
    const content = joinTexts("text")
    const calls = stepParts.filter(isShownAsToolCall)
    const toolCalls = calls.map((call): AgUi.ToolCall => ({
      id: call.id,
      type: "function",
      function: { name: call.tool, arguments: renderArguments(call) }
    }))
    const assistantFields = { ...(content === "" ? {} : { content }), ...(calls.length === 0 ? {} : { toolCalls }) }
    return [
      ...stepParts.flatMap((part): ReadonlyArray<AgUi.Message> => {
        if (part.kind !== "note") return []
        const content = renderNoteData(part, showErrors)
        return [{ id: part.id, role: "activity", activityType: "toolscope.background", content }]
      }),
      ...(reasoning === "" ? [] : [{ id: `${id}-reasoning`, role: "reasoning", content: reasoning } as const]),
      ...(content === "" && calls.length === 0 ? [] : [{ id, role: "assistant", ...assistantFields } as const]),
      ...calls.flatMap((call) => renderToolResult(call, showErrors)),
      ...calls.flatMap((call) => renderActivity(call, showErrors))
    ]
  })

const renderImportedAnswers = ({ answerId, shown: { answers = [] } }: Exchange): ReadonlyArray<AgUi.Message> =>
  answers.map(({ parts }, i) => {
    const texts = parts.filter(({ type }) => type === "text").map(({ text }) => text as string)
    return { id: `${answerId}-imported-${i}`, role: "assistant", content: texts.join("\n") }
  })

/** An empty answer has no message of its own, so the metadata of the user's message says how it has ended. */
const renderUserMessageWithEnd = (exchange: Exchange, showErrors: boolean): AgUi.Message => {
  const message = renderUserMessage(exchange)
  const emptyAnswerEnd = findEndOfEmptyAnswer(exchange)
  if (emptyAnswerEnd === undefined) return message
  const errorText = describeAnswerError(emptyAnswerEnd, showErrors)
  return { ...message, metadata: { reply: { end: emptyAnswerEnd.end, ...(errorText !== undefined && { errorText }) } } }
}

export const renderAgUiMessages = (
  exchanges: ReadonlyArray<Exchange>,
  showErrors: boolean
): ReadonlyArray<AgUi.Message> =>
  exchanges.flatMap((exchange) => [
    ...(exchange.shown.isHidden === true ? [] : [renderUserMessageWithEnd(exchange, showErrors)]),
    ...renderImportedAnswers(exchange),
    ...renderAnswer(exchange, showErrors)
  ])
