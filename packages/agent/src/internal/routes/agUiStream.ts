/**
 * Turns the changes of an exchange into the events of one AG-UI run. The protocol can only append to a message, so we
 * send a snapshot to remove what the client must forget, and to bring what it has missed.
 *
 * A *block* is a text, a reasoning or a call that the protocol streams between a start and an end event. An *activity*
 * is an AG-UI message with data for the page. An *interrupt* is AG-UI's name for an open question.
 */
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"
import {
  renderAnswer,
  renderAgUiMessages,
  resultMessageId,
  renderToolResult,
  renderUserMessage
} from "./agUiMessages.ts"
import type { AgUi } from "./agUiSchema.ts"
import { callsOf, type Exchange, type Exchanges, type Question } from "./exchanges.ts"
import type { Renderer } from "./chatRequests.ts"
import { describeAnswerError } from "./wording.ts"

type Events = ReadonlyArray<AgUi.Event>

const textOf = (message: AgUi.Message | undefined): string =>
  typeof message?.content === "string" ? message.content : ""

const toolCallsOf = (message: AgUi.Message | undefined): ReadonlyArray<AgUi.ToolCall> =>
  (message?.role === "assistant" ? message.toolCalls : undefined) ?? []

/**
 * Whether events can turn `previous` into `current`. They replace results and activities, but only append to other
 * messages.
 */
const canUpdateByEvents = (previous: AgUi.Message, current: AgUi.Message | undefined): boolean =>
  current?.role === previous.role &&
  (current.role === "tool" ||
    current.role === "activity" ||
    (textOf(current).startsWith(textOf(previous)) &&
      toolCallsOf(previous).every((call) =>
        toolCallsOf(current).some(
          (later) => later.id === call.id && later.function.arguments.startsWith(call.function.arguments)
        )
      )))

const approvalSchema = {
  type: "object",
  properties: { approved: { type: "boolean" }, editedArgs: { type: "object" }, reason: { type: "string" } },
  required: ["approved"]
}

const toInterrupt = ({ expiresAt, id, kind, params, prompt, question, schema, tool }: Question): AgUi.Interrupt => ({
  id: question,
  reason: kind === "approval" ? "tool_call" : "input_required",
  message: prompt,
  ...(id === undefined ? {} : { toolCallId: id }),
  responseSchema: kind === "approval" ? approvalSchema : Predicate.isObject(schema) ? schema : {},
  ...(expiresAt === undefined ? {} : { expiresAt: new Date(expiresAt).toISOString() }),
  metadata: { tool, ...(params === undefined ? {} : { params }) }
})

export class AgUiStream implements Renderer<AgUi.Event> {
  private readonly input: AgUi.RunAgentInput
  private readonly exchanges: Exchanges
  private readonly showErrors: boolean
  /** The messages of the answer as the client has them. Absent until the first update. */
  private sentMessages: Map<string, AgUi.Message> | undefined
  /** The results that the client has for the calls of earlier answers. */
  private readonly sentLateResults = new Map<string, AgUi.Message>()
  /** A block is a text, a reasoning or a call that we are streaming. By its id: the events that will end it. */
  private readonly endEventsOfOpenBlocks = new Map<string, Events>()

  constructor(input: AgUi.RunAgentInput, exchanges: Exchanges, showErrors: boolean) {
    this.input = input
    this.exchanges = exchanges
    this.showErrors = showErrors
  }

  /**
   * Uses the client's copy of each message that the client wrote itself: there, attachments have their bytes, and
   * results the client's ids.
   */
  private preferClientCopies(messages: ReadonlyArray<AgUi.Message>): ReadonlyArray<AgUi.Message> {
    const keyOf = (message: AgUi.Message) =>
      message.role === "tool" ? resultMessageId(message.toolCallId) : message.id
    const isWrittenByClient = (message: AgUi.Message) =>
      message.role === "user" || (message.role === "tool" && message.id !== keyOf(message))
    const clientMessages = new Map(
      this.input.messages.filter(isWrittenByClient).map((message) => [keyOf(message), message])
    )
    return messages.map((message) => clientMessages.get(message.id) ?? message)
  }

  private listPrecedingMessages(exchange: Exchange): ReadonlyArray<AgUi.Message> {
    const { all } = this.exchanges
    const earlierExchanges = all.filter(({ message }) => message.number < exchange.message.number)
    return [
      ...this.input.messages.filter(({ role }) => role === "system" || role === "developer"),
      ...this.preferClientCopies([
        ...renderAgUiMessages(earlierExchanges, this.showErrors),
        renderUserMessage(exchange)
      ])
    ]
  }

  /**
   * Initialises `sentMessages` from the history in the request. If that history lacks a message before the answer, or
   * has another version of it, returns the messages before that gap.
   */
  private compareClientHistory(exchange: Exchange): ReadonlyArray<AgUi.Message> | undefined {
    const clientMessages = new Map(this.input.messages.map((message) => [message.id, message]))
    const precedingMessages = this.listPrecedingMessages(exchange)
    const gapIndex = precedingMessages.findIndex((message) => {
      const clientCopy = clientMessages.get(message.id)
      // Clients do not send activities back, so a missing one is no gap.
      return (
        message.role !== "activity" &&
        (clientCopy === undefined || textOf(clientCopy) !== textOf(message) || !canUpdateByEvents(message, clientCopy))
      )
    })
    for (const { id } of precedingMessages) clientMessages.delete(id)
    this.sentMessages = clientMessages
    return gapIndex < 0 ? undefined : precedingMessages.slice(0, gapIndex)
  }

  /**
   * Returns the events that bring the client from `sentMessages` to this exchange. A message is stale if appending
   * cannot turn the client's copy into ours. Stale messages, or a gap in the client's history, need a snapshot first.
   */
  update(exchange: Exchange): Events {
    const isFirstUpdate = this.sentMessages === undefined
    const messagesBeforeGap = isFirstUpdate ? this.compareClientHistory(exchange) : undefined
    const sentMessages = this.sentMessages!
    const currentMessages = new Map(
      this.preferClientCopies(renderAnswer(exchange, this.showErrors)).map((message) => [message.id, message])
    )
    // The client has the result of a browser tool before we do, so that message is not stale.
    const isResultOfClientTool = (message: AgUi.Message) =>
      message.role === "tool" && exchange.parts.has(message.toolCallId)
    const staleMessages = [...sentMessages.values()].filter(
      (message) => !canUpdateByEvents(message, currentMessages.get(message.id)) && !isResultOfClientTool(message)
    )
    // Clients append the new messages of a snapshot to their list. To keep the order, a first snapshot cuts the list
    // at the gap.
    const events: Array<AgUi.Event> =
      messagesBeforeGap === undefined ? [] : [{ type: "MESSAGES_SNAPSHOT", messages: messagesBeforeGap }]
    if (messagesBeforeGap !== undefined || staleMessages.length > 0) {
      for (const { id } of staleMessages) sentMessages.delete(id)
      events.push(...this.closeAllBlocks(), {
        type: "MESSAGES_SNAPSHOT",
        messages: [...this.listPrecedingMessages(exchange), ...sentMessages.values()]
      })
    }
    const incompleteCallIds = new Set(callsOf(exchange).flatMap(({ id, params }) => (params === undefined ? [id] : [])))
    for (const result of [...(exchange.lateCalls?.values() ?? [])].flatMap((call) =>
      renderToolResult(call, this.showErrors)
    )) {
      // After the first update, the client has everything before this answer, including these results.
      if (!isFirstUpdate)
        events.push(...this.diffMessage(result, this.sentLateResults.get(result.id), incompleteCallIds))
      this.sentLateResults.set(result.id, result)
    }
    for (const message of currentMessages.values()) {
      events.push(...this.diffMessage(message, sentMessages.get(message.id), incompleteCallIds))
      sentMessages.set(message.id, message)
    }
    return events
  }

  /**
   * Returns the events that turn `previous`, the client's copy, into `message`. The model is still writing the calls in
   * `incompleteCallIds`, so their blocks stay open.
   */
  private diffMessage(
    message: AgUi.Message,
    previous: AgUi.Message | undefined,
    incompleteCallIds: ReadonlySet<string>
  ): Events {
    const { id: messageId, metadata = {} } = message
    if (message.role === "activity") {
      const { activityType, content } = message
      return Equal.equals(previous?.content, content)
        ? []
        : [{ type: "ACTIVITY_SNAPSHOT", messageId, activityType, content }]
    }
    if (message.role === "tool") {
      const { content, toolCallId } = message
      const isSame = Equal.equals(previous?.content, content) && previous?.metadata?.["outcome"] === metadata["outcome"]
      // We derive the id of a result from that of its call. A result with another id is the client's own.
      const isWrittenByClient = messageId !== resultMessageId(toolCallId)
      if (previous === message || isSame || isWrittenByClient) return []
      return [{ type: "TOOL_CALL_RESULT", messageId, toolCallId, content, role: "tool", metadata }]
    }
    const events: Array<AgUi.Event> = previous === undefined ? [...this.closeAllBlocks()] : []
    const delta = textOf(message).slice(textOf(previous).length)
    if (delta !== "" && message.role === "reasoning") {
      const startEvents = [
        { type: "REASONING_START", messageId },
        { type: "REASONING_MESSAGE_START", messageId, role: "reasoning" }
      ] as const
      const endEvents = [
        { type: "REASONING_MESSAGE_END", messageId },
        { type: "REASONING_END", messageId }
      ] as const
      events.push(...this.openBlock(messageId, startEvents, endEvents), {
        type: "REASONING_MESSAGE_CONTENT",
        messageId,
        delta
      })
    } else if (delta !== "") {
      const startEvent = { type: "TEXT_MESSAGE_START", messageId, role: "assistant" } as const
      events.push(...this.openBlock(messageId, [startEvent], [{ type: "TEXT_MESSAGE_END", messageId }]))
      events.push({ type: "TEXT_MESSAGE_CONTENT", messageId, delta })
    }
    for (const call of toolCallsOf(message)) {
      const previousCall = toolCallsOf(previous).find(({ id }) => id === call.id)
      if (previousCall?.function.arguments !== call.function.arguments)
        events.push(...this.streamToolCall(messageId, call, previousCall))
      if (!incompleteCallIds.has(call.id)) events.push(...this.closeBlock(call.id))
    }
    return events
  }

  /**
   * Sends the new part of a call's arguments. If the call's block was closed, sends them whole, because a second start
   * replaces them.
   */
  private streamToolCall(
    parentMessageId: string,
    call: AgUi.ToolCall,
    previousCall: AgUi.ToolCall | undefined
  ): Events {
    const { function: functionCall, id: toolCallId } = call
    const delta = functionCall.arguments.slice(
      this.endEventsOfOpenBlocks.has(toolCallId) ? previousCall?.function.arguments.length : 0
    )
    const startEvent = {
      type: "TOOL_CALL_START",
      toolCallId,
      toolCallName: functionCall.name,
      parentMessageId
    } as const
    return [
      ...this.closeBlock(parentMessageId),
      ...this.openBlock(toolCallId, [startEvent], [{ type: "TOOL_CALL_END", toolCallId }]),
      ...(delta === "" ? [] : [{ type: "TOOL_CALL_ARGS", toolCallId, delta } as const])
    ]
  }

  private openBlock(id: string, startEvents: Events, endEvents: Events): Events {
    if (this.endEventsOfOpenBlocks.has(id)) return []
    this.endEventsOfOpenBlocks.set(id, endEvents)
    return startEvents
  }

  private closeBlock(id: string): Events {
    const events = this.endEventsOfOpenBlocks.get(id) ?? []
    this.endEventsOfOpenBlocks.delete(id)
    return events
  }

  private closeAllBlocks(): Events {
    return [...this.endEventsOfOpenBlocks.keys()].flatMap((id) => this.closeBlock(id))
  }

  private describeOutcome(exchange: Exchange): AgUi.RunFinishedOutcome {
    if (exchange.end === undefined || exchange.end.end === "Stopped") return { type: "cancelled" }
    // Leave out the questions for a reviewer (`approver`), and browser calls, which the client answers with a result.
    const [firstInterrupt, ...otherInterrupts] = [...this.exchanges.openQuestions.values()]
      .filter(({ approver, kind }) => approver === undefined && kind !== "browser")
      .map(toInterrupt)
    if (firstInterrupt !== undefined) return { type: "interrupt", interrupts: [firstInterrupt, ...otherInterrupts] }
    const pendingBrowserCalls = callsOf(exchange).filter(
      ({ question }) => question?.state === "open" && question.kind === "browser"
    )
    return {
      type: "success",
      ...(pendingBrowserCalls.length === 0 ? {} : { pendingToolCallIds: pendingBrowserCalls.map(({ id }) => id) })
    }
  }

  finish(exchange: Exchange): Events {
    const { end } = exchange
    const error = end && describeAnswerError(end, this.showErrors)
    if (error !== undefined) return [...this.closeAllBlocks(), { type: "RUN_ERROR", message: error, code: end!.end }]
    const { runId, threadId } = this.input
    const metadata = {
      end: end?.end ?? "Stopped",
      background: this.exchanges.backgroundCallCount,
      ...(end?.tokens && { tokens: end.tokens })
    }
    return [
      ...this.closeAllBlocks(),
      { type: "RUN_FINISHED", threadId, runId, outcome: this.describeOutcome(exchange), metadata }
    ]
  }

  fail(message: string): Events {
    return [...this.closeAllBlocks(), { type: "RUN_ERROR", message }]
  }
}
