/**
 * Renders exchanges as the messages of AG-UI: one assistant message per step, followed by the results and the
 * activities of its calls.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { AgUi } from "./agUiSchema.ts"
import { type Call, type Exchange, type Part, silentEndOf } from "./exchanges.ts"
import { dataOfNote, errorOfCall, errorOfEnd, isFailure, metadataOf, outputOf } from "./wording.ts"

const parse = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

/** AG-UI has interrupts for the questions of people, so only the browser's calls need a stand-in. */
const isCall = (part: Part): part is Call =>
  part.kind === "call" && (part.standsIn === undefined || part.question?.kind === "browser")

/** Clients join the streamed arguments, so those stay as they were written. */
const argumentsOf = ({ params, written }: Call): string =>
  params === undefined || Option.isSome(parse(written)) ? written : JSON.stringify(params)

export const resultOf = (call: Call, showErrors: boolean): ReadonlyArray<AgUi.Message> => {
  if (call.end === undefined) return []
  const { change, outcome } = call.end
  const result = outputOf(call, call.end, showErrors)
  const value = typeof result === "string" ? result : JSON.stringify(result)
  const content = isFailure(outcome) ? errorOfCall(call.end, showErrors) : value
  const { warning } = metadataOf(call, showErrors)
  const metadata = { outcome, ...(change && { change }), ...(warning === undefined ? {} : { warning }) }
  return [{ id: `result-${call.id}`, role: "tool", toolCallId: call.id, content, metadata }]
}

const activityOf = (call: Call, showErrors: boolean): ReadonlyArray<AgUi.Message> => {
  const { id, inner, progress, waitsForReviewer } = call
  if ((inner ?? progress ?? waitsForReviewer) === undefined) return []
  const content = { toolCallId: id, ...metadataOf(call, showErrors) }
  return [{ id: `activity-${id}`, role: "activity", activityType: "toolscope.call", content }]
}

export const userMessageOf = ({ id, message: { files = [], text } }: Exchange): AgUi.Message => {
  const attached = files.map(({ fileName, mediaType: mimeType, url = "" }): AgUi.ContentPart => {
    const type = (["image", "audio", "video"] as const).find((one) => mimeType.startsWith(`${one}/`)) ?? "document"
    return { type, source: { type: "url", value: url, mimeType }, ...(fileName && { metadata: { fileName } }) }
  })
  return { id, role: "user", content: attached.length === 0 ? text : [{ type: "text", text }, ...attached] }
}

export const answerOf = ({ answerId, parts }: Exchange, showErrors: boolean): ReadonlyArray<AgUi.Message> =>
  [...Map.groupBy(parts.values(), ({ step }) => step)].flatMap(([step, all]): ReadonlyArray<AgUi.Message> => {
    const id = `${answerId}-${step}`
    const [reasoning, content] = (["reasoning", "text"] as const).map((kind) =>
      all.map((part) => (part.kind === kind ? part.text : "")).join("")
    ) as [string, string]
    const calls = all.filter(isCall)
    const toolCalls = calls.map((call): AgUi.ToolCall => ({
      id: call.id,
      type: "function",
      function: { name: call.tool, arguments: argumentsOf(call) }
    }))
    const said = { ...(content === "" ? {} : { content }), ...(calls.length === 0 ? {} : { toolCalls }) }
    return [
      ...all.flatMap((part): ReadonlyArray<AgUi.Message> => {
        if (part.kind !== "note") return []
        const content = dataOfNote(part, showErrors)
        return [{ id: part.id, role: "activity", activityType: "toolscope.background", content }]
      }),
      ...(reasoning === "" ? [] : [{ id: `${id}-reasoning`, role: "reasoning", content: reasoning } as const]),
      ...(content === "" && calls.length === 0 ? [] : [{ id, role: "assistant", ...said } as const]),
      ...calls.flatMap((call) => resultOf(call, showErrors)),
      ...calls.flatMap((call) => activityOf(call, showErrors))
    ]
  })

const importedIn = ({ answerId, shown: { answers = [] } }: Exchange): ReadonlyArray<AgUi.Message> =>
  answers.map(({ parts }, i) => {
    const texts = parts.filter(({ type }) => type === "text").map(({ text }) => text as string)
    return { id: `${answerId}-imported-${i}`, role: "assistant", content: texts.join("\n") }
  })

/** A reply without a word has no message, so the user's says how it has ended. */
const withSilentEnd = (exchange: Exchange, showErrors: boolean): AgUi.Message => {
  const [message, ended] = [userMessageOf(exchange), silentEndOf(exchange)]
  if (ended === undefined) return message
  const errorText = errorOfEnd(ended, showErrors)
  return { ...message, metadata: { reply: { end: ended.end, ...(errorText !== undefined && { errorText }) } } }
}

export const messagesOf = (exchanges: ReadonlyArray<Exchange>, showErrors: boolean): ReadonlyArray<AgUi.Message> =>
  exchanges.flatMap((exchange) => [
    ...(exchange.shown.isHidden === true ? [] : [withSilentEnd(exchange, showErrors)]),
    ...importedIn(exchange),
    ...answerOf(exchange, showErrors)
  ])
