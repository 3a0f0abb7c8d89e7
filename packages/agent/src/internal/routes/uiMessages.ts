/**
 * Renders exchanges as the messages of `useChat`, and their changes as the chunks of its stream.
 */
import type * as Schema from "effect/Schema"
import type { Call, Exchange, Exchanges, Part } from "./exchanges.ts"
import type { Renderer } from "./turns.ts"
import { dataOfNote, errorOfCall, errorOfEnd, isFailure, metadataOf, valueOf } from "./wording.ts"

export type Chunk = { readonly type: string } & Readonly<Record<string, unknown>>

interface Approval {
  readonly id: string
  readonly requestReason: string
  readonly approved?: boolean
}

type State =
  | { readonly state: "input-streaming" | "input-available" | "approval-requested" | "approval-responded" }
  | { readonly state: "output-denied" }
  | { readonly state: "output-available"; readonly output: Schema.Json }
  | { readonly state: "output-error"; readonly errorText: string }

const approvalOf = ({ question }: Call): Approval | undefined => {
  if (question?.kind !== "approval" || question.state === "withdrawn") return undefined
  const asked = { id: question.question, requestReason: question.prompt }
  return question.state === "open" ? asked : { ...asked, approved: question.state === "answered" }
}

const stateOf = (call: Call, showErrors: boolean): State => {
  const { end, params } = call
  const approval = approvalOf(call)
  if (end === undefined) {
    if (approval !== undefined) return { state: "approved" in approval ? "approval-responded" : "approval-requested" }
    return { state: params === undefined ? "input-streaming" : "input-available" }
  }
  if (approval?.approved === false) return { state: "output-denied" }
  return isFailure(end.outcome)
    ? { state: "output-error", errorText: errorOfCall(end, showErrors) }
    : { state: "output-available", output: valueOf(call.tool, end, showErrors) }
}

/** `useChat` hands every other call to `onToolCall`, and posts again when it has a result. */
const isOfServer = ({ end, question }: Call): boolean =>
  end !== undefined || question?.state !== "open" || question.kind === "approval"

const metadataOfAnswer = ({ end }: Exchange, exchanges: Exchanges): Schema.JsonObject =>
  end === undefined ? {} : { end: end.end, background: exchanges.running, ...(end.tokens && { tokens: end.tokens }) }

const partOf = (part: Part, showErrors: boolean): Chunk => {
  if (part.kind === "note") return { type: "data-background", id: part.id, data: dataOfNote(part, showErrors) }
  if (part.kind !== "call") return { type: part.kind, text: part.text, state: "done" }
  const approval = approvalOf(part)
  return {
    type: `tool-${part.tool}`,
    toolCallId: part.id,
    input: part.params,
    ...stateOf(part, showErrors),
    ...(approval && { approval }),
    providerExecuted: isOfServer(part),
    toolMetadata: metadataOf(part, showErrors)
  }
}

export const messagesOf = (exchanges: Exchanges, showErrors: boolean): ReadonlyArray<object> =>
  exchanges.all.flatMap((exchange) => {
    const { files = [], text } = exchange.message
    const said = [
      ...files.map(({ fileName, mediaType, url = "" }) => ({ type: "file", mediaType, filename: fileName, url })),
      ...(text === "" && files.length > 0 ? [] : [{ type: "text", text }])
    ]
    const parts = [...exchange.parts.values()].flatMap((part, i, all) => [
      ...(part.step === all[i - 1]?.step ? [] : [{ type: "step-start" }]),
      partOf(part, showErrors)
    ])
    const answer = { id: exchange.answerId, role: "assistant", metadata: metadataOfAnswer(exchange, exchanges), parts }
    return [{ id: exchange.id, role: "user", parts: said }, ...(parts.length === 0 ? [] : [answer])]
  })

/** Each chunk resets the state of its part, so a change repeats the way from the input to the present state. */
const chunksOfCall = (call: Call, before: Call | undefined, isInStep: boolean, showErrors: boolean): Array<Chunk> => {
  const { id: toolCallId, params: input, tool: toolName, written } = call
  const common = { toolCallId, providerExecuted: isOfServer(call), toolMetadata: metadataOf(call, showErrors) }
  if (input === undefined) {
    const inputTextDelta = written.slice(before?.written.length)
    return [
      ...(before === undefined ? [{ type: "tool-input-start", toolName, ...common }] : []),
      ...(inputTextDelta === "" ? [] : [{ type: "tool-input-delta", toolCallId, inputTextDelta }])
    ]
  }
  const { state, ...result } = stateOf(call, showErrors)
  const { approved, id: approvalId, requestReason: reason } = approvalOf(call) ?? {}
  const isAsked = before?.question?.question === approvalId
  const isHandedOver = before !== undefined && !isOfServer(before) && !isOfServer(call)
  // in an earlier step, this chunk would add a second part
  const needsInput = before?.params === undefined || (isInStep && !isHandedOver && !("output" in result))
  const chunks: Array<Chunk> = needsInput ? [{ type: "tool-input-available", toolName, input, ...common }] : []
  if (approvalId !== undefined && (!isAsked || state === "approval-requested"))
    chunks.push({ type: "tool-approval-request", approvalId, toolCallId, reason })
  if (approved !== undefined) chunks.push({ type: "tool-approval-response", approvalId, approved })
  if (state === "output-denied") chunks.push({ type: "tool-output-denied", toolCallId })
  else if (state.startsWith("output")) chunks.push({ type: `tool-${state}`, ...result, ...common })
  return chunks
}

const finishReasons: Readonly<Record<string, string>> = {
  Answered: "stop",
  Suspended: "tool-calls",
  Stopped: "interrupted",
  CutOff: "length"
}

export class UiStream implements Renderer<Chunk> {
  private readonly exchanges: Exchanges
  private readonly showErrors: boolean
  /** The parts as the client has them. */
  private readonly sent: Map<string, Part>
  /** The step that the client has begun last. */
  private step: string | undefined
  /** The text or reasoning that has not ended. */
  private open: Part | undefined
  private hasStarted = false

  /** `had`: the parts of the message that the response continues. Their calls may be out of date. */
  constructor(exchanges: Exchanges, showErrors: boolean, had: ReadonlyArray<Part> = []) {
    this.exchanges = exchanges
    this.showErrors = showErrors
    this.sent = new Map(had.map((part) => [part.id, part.kind === "call" ? { ...part } : part]))
    this.step = had.at(-1)?.step
  }

  update({ answerId, parts }: Exchange): ReadonlyArray<Chunk> {
    const chunks: Array<Chunk> = this.hasStarted ? [] : [{ type: "start", messageId: answerId }]
    this.hasStarted = true
    const { sent } = this
    const inStep = [...sent.values()].filter(({ step }) => step === this.step)
    const isGone = (part: Part) => {
      const now = parts.get(part.id)
      return now === undefined || (now.kind === "call" && !now.written.startsWith((part as Call).written))
    }
    if (inStep.some(isGone)) {
      for (const { id } of inStep) sent.delete(id)
      this.open = undefined
      chunks.push({ type: "reset-step" })
    }
    for (const part of parts.values()) {
      const before = sent.get(part.id)
      if (before === part) continue
      if (before === undefined) chunks.push(...this.endText(), ...this.enter(part.step))
      sent.set(part.id, part)
      chunks.push(...this.chunksOf(part, before))
    }
    return chunks
  }

  private chunksOf(part: Part, before: Part | undefined): ReadonlyArray<Chunk> {
    if (part.kind === "note") return [partOf(part, this.showErrors)]
    if (part.kind === "call") return chunksOfCall(part, before as Call, part.step === this.step, this.showErrors)
    const { id, kind, text } = part
    const start = this.open?.id === id ? [] : [...this.endText(), { type: `${kind}-start`, id }]
    this.open = part
    return [
      ...start,
      { type: `${kind}-delta`, id, delta: text.slice((before as typeof part | undefined)?.text.length) }
    ]
  }

  private enter(step: string): ReadonlyArray<Chunk> {
    const before = this.step
    this.step = step
    if (step === before) return []
    return [...(before === undefined ? [] : [{ type: "finish-step" }]), { type: "start-step" }]
  }

  private endText(): ReadonlyArray<Chunk> {
    const { open } = this
    this.open = undefined
    return open === undefined ? [] : [{ type: `${open.kind}-end`, id: open.id }]
  }

  finish(exchange: Exchange): ReadonlyArray<Chunk> {
    const { end } = exchange
    const messageMetadata = metadataOfAnswer(exchange, this.exchanges)
    const error = end && errorOfEnd(end, this.showErrors)
    if (error !== undefined) return [{ type: "message-metadata", messageMetadata }, ...this.fail(error)]
    const finishReason = finishReasons[end?.end ?? "Stopped"] ?? "other"
    const step = this.step === undefined ? [] : [{ type: "finish-step" }]
    return [...this.endText(), ...step, { type: "finish", finishReason, messageMetadata }]
  }

  fail(errorText: string): ReadonlyArray<Chunk> {
    return [...this.endText(), { type: "error", errorText }]
  }
}
