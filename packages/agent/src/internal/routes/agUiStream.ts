/**
 * Turns the changes of an exchange into the events of one AG-UI run. The protocol can only add to a message, so a snapshot
 * removes what the client must forget, and brings what it has missed.
 */
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"
import { answerOf, messagesOf, resultOf, userMessageOf } from "./agUiMessages.ts"
import type { AgUi } from "./agUiSchema.ts"
import { callsOf, type Exchange, type Exchanges, type Question } from "./exchanges.ts"
import type { Renderer } from "./turns.ts"
import { errorOfEnd } from "./wording.ts"

type Events = ReadonlyArray<AgUi.Event>

const textOf = (message: AgUi.Message | undefined): string =>
  typeof message?.content === "string" ? message.content : ""

const toolCallsOf = (message: AgUi.Message | undefined): ReadonlyArray<AgUi.ToolCall> =>
  (message?.role === "assistant" ? message.toolCalls : undefined) ?? []

/** Can events turn `before` into `now`? They replace results and activities, and only add to the other messages. */
const leadsTo = (before: AgUi.Message, now: AgUi.Message | undefined): boolean =>
  now?.role === before.role &&
  (now.role === "tool" ||
    now.role === "activity" ||
    (textOf(now).startsWith(textOf(before)) &&
      toolCallsOf(before).every((call) =>
        toolCallsOf(now).some(
          ({ id, function: now }) => id === call.id && now.arguments.startsWith(call.function.arguments)
        )
      )))

const approval = {
  type: "object",
  properties: { approved: { type: "boolean" }, editedArgs: { type: "object" }, reason: { type: "string" } },
  required: ["approved"]
}

const interruptOf = ({ expiresAt, id, kind, params, prompt, question, schema, tool }: Question): AgUi.Interrupt => ({
  id: question,
  reason: kind === "approval" ? "tool_call" : "input_required",
  message: prompt,
  ...(id === undefined ? {} : { toolCallId: id }),
  responseSchema: kind === "approval" ? approval : Predicate.isObject(schema) ? schema : {},
  ...(expiresAt === undefined ? {} : { expiresAt: new Date(expiresAt).toISOString() }),
  metadata: { tool, ...(params === undefined ? {} : { params }) }
})

export class AgUiStream implements Renderer<AgUi.Event> {
  private readonly input: AgUi.RunAgentInput
  private readonly exchanges: Exchanges
  private readonly showErrors: boolean
  /** The messages of the answer as the client has them. Absent until the first update. */
  private sent: Map<string, AgUi.Message> | undefined
  /** The results that the client has for the calls of earlier answers. */
  private readonly late = new Map<string, AgUi.Message>()
  /** The events that end the open texts and calls, by their ids. */
  private readonly open = new Map<string, Events>()

  constructor(input: AgUi.RunAgentInput, exchanges: Exchanges, showErrors: boolean) {
    this.input = input
    this.exchanges = exchanges
    this.showErrors = showErrors
  }

  /** The client keeps its own form of what it has written: its attachments have their bytes, and its results their ids. */
  private asClient(messages: ReadonlyArray<AgUi.Message>): ReadonlyArray<AgUi.Message> {
    const keyOf = (one: AgUi.Message) => (one.role === "tool" ? `result-${one.toolCallId}` : one.id)
    const isOwn = (one: AgUi.Message) => one.role === "user" || (one.role === "tool" && one.id !== keyOf(one))
    const own = new Map(this.input.messages.filter(isOwn).map((one) => [keyOf(one), one]))
    return messages.map((one) => own.get(one.id) ?? one)
  }

  private before(exchange: Exchange): ReadonlyArray<AgUi.Message> {
    const { all } = this.exchanges
    const earlier = all.filter(({ message }) => message.number < exchange.message.number)
    return [
      ...this.input.messages.filter(({ role }) => role === "system" || role === "developer"),
      ...this.asClient([...messagesOf(earlier, this.showErrors), userMessageOf(exchange)])
    ]
  }

  /** Reads what the client has. If it lacks anything before the answer, returns the messages before that gap. */
  private beforeGap(exchange: Exchange): ReadonlyArray<AgUi.Message> | undefined {
    const theirs = new Map(this.input.messages.map((one) => [one.id, one]))
    const ours = this.before(exchange)
    const gap = ours.findIndex((one) => {
      const had = theirs.get(one.id)
      // clients do not send their activities
      return one.role !== "activity" && (had === undefined || textOf(had) !== textOf(one) || !leadsTo(one, had))
    })
    for (const { id } of ours) theirs.delete(id)
    this.sent = theirs
    return gap < 0 ? undefined : ours.slice(0, gap)
  }

  update(exchange: Exchange): Events {
    const isFirst = this.sent === undefined
    const kept = isFirst ? this.beforeGap(exchange) : undefined
    const sent = this.sent!
    const now = new Map(this.asClient(answerOf(exchange, this.showErrors)).map((one) => [one.id, one]))
    // the client has the result of its own tool before we do
    const isAhead = (one: AgUi.Message) => one.role === "tool" && exchange.parts.has(one.toolCallId)
    const wrong = [...sent.values()].filter((one) => !leadsTo(one, now.get(one.id)) && !isAhead(one))
    // clients append the new messages of a snapshot, so the first one cuts their list at the gap
    const events: Array<AgUi.Event> = kept === undefined ? [] : [{ type: "MESSAGES_SNAPSHOT", messages: kept }]
    if (kept !== undefined || wrong.length > 0) {
      for (const { id } of wrong) sent.delete(id)
      events.push(...this.endAll(), {
        type: "MESSAGES_SNAPSHOT",
        messages: [...this.before(exchange), ...sent.values()]
      })
    }
    const unfinished = new Set(callsOf(exchange).flatMap(({ id, params }) => (params === undefined ? [id] : [])))
    for (const result of [...(exchange.late?.values() ?? [])].flatMap((call) => resultOf(call, this.showErrors))) {
      // the first update has brought everything before this answer
      if (!isFirst) events.push(...this.eventsOf(result, this.late.get(result.id), unfinished))
      this.late.set(result.id, result)
    }
    for (const message of now.values()) {
      events.push(...this.eventsOf(message, sent.get(message.id), unfinished))
      sent.set(message.id, message)
    }
    return events
  }

  private eventsOf(message: AgUi.Message, before: AgUi.Message | undefined, unfinished: ReadonlySet<string>): Events {
    const { id: messageId, metadata = {} } = message
    if (message.role === "activity") {
      const { activityType, content } = message
      return Equal.equals(before?.content, content)
        ? []
        : [{ type: "ACTIVITY_SNAPSHOT", messageId, activityType, content }]
    }
    if (message.role === "tool") {
      const { content, toolCallId } = message
      const isSame = Equal.equals(before?.content, content) && before?.metadata?.["outcome"] === metadata["outcome"]
      if (before === message || isSame || messageId !== `result-${toolCallId}`) return []
      return [{ type: "TOOL_CALL_RESULT", messageId, toolCallId, content, role: "tool", metadata }]
    }
    const events: Array<AgUi.Event> = before === undefined ? [...this.endAll()] : []
    const delta = textOf(message).slice(textOf(before).length)
    if (delta !== "" && message.role === "reasoning") {
      const start = [
        { type: "REASONING_START", messageId },
        { type: "REASONING_MESSAGE_START", messageId, role: "reasoning" }
      ] as const
      const end = [
        { type: "REASONING_MESSAGE_END", messageId },
        { type: "REASONING_END", messageId }
      ] as const
      events.push(...this.begin(messageId, start, end), { type: "REASONING_MESSAGE_CONTENT", messageId, delta })
    } else if (delta !== "") {
      const start = { type: "TEXT_MESSAGE_START", messageId, role: "assistant" } as const
      events.push(...this.begin(messageId, [start], [{ type: "TEXT_MESSAGE_END", messageId }]))
      events.push({ type: "TEXT_MESSAGE_CONTENT", messageId, delta })
    }
    for (const call of toolCallsOf(message)) {
      const had = toolCallsOf(before).find(({ id }) => id === call.id)
      if (had?.function.arguments !== call.function.arguments) events.push(...this.write(messageId, call, had))
      if (!unfinished.has(call.id)) events.push(...this.end(call.id))
    }
    return events
  }

  /** A second start of a call replaces its arguments. */
  private write(parentMessageId: string, call: AgUi.ToolCall, had: AgUi.ToolCall | undefined): Events {
    const { function: made, id: toolCallId } = call
    const delta = made.arguments.slice(this.open.has(toolCallId) ? had?.function.arguments.length : 0)
    const start = { type: "TOOL_CALL_START", toolCallId, toolCallName: made.name, parentMessageId } as const
    return [
      ...this.end(parentMessageId),
      ...this.begin(toolCallId, [start], [{ type: "TOOL_CALL_END", toolCallId }]),
      ...(delta === "" ? [] : [{ type: "TOOL_CALL_ARGS", toolCallId, delta } as const])
    ]
  }

  private begin(id: string, start: Events, end: Events): Events {
    if (this.open.has(id)) return []
    this.open.set(id, end)
    return start
  }

  private end(id: string): Events {
    const events = this.open.get(id) ?? []
    this.open.delete(id)
    return events
  }

  private endAll(): Events {
    return [...this.open.keys()].flatMap((id) => this.end(id))
  }

  private outcomeOf(exchange: Exchange): AgUi.RunFinishedOutcome {
    if (exchange.end === undefined || exchange.end.end === "Stopped") return { type: "cancelled" }
    const [first, ...more] = [...this.exchanges.open.values()]
      .filter(({ approver, kind }) => approver === undefined && kind !== "browser")
      .map(interruptOf)
    if (first !== undefined) return { type: "interrupt", interrupts: [first, ...more] }
    const pending = callsOf(exchange).filter(
      ({ question }) => question?.state === "open" && question.kind === "browser"
    )
    return { type: "success", ...(pending.length === 0 ? {} : { pendingToolCallIds: pending.map(({ id }) => id) }) }
  }

  finish(exchange: Exchange): Events {
    const { end } = exchange
    const error = end && errorOfEnd(end, this.showErrors)
    if (error !== undefined) return [...this.endAll(), { type: "RUN_ERROR", message: error, code: end!.end }]
    const { runId, threadId } = this.input
    const metadata = {
      end: end?.end ?? "Stopped",
      background: this.exchanges.running,
      ...(end?.tokens && { tokens: end.tokens })
    }
    return [...this.endAll(), { type: "RUN_FINISHED", threadId, runId, outcome: this.outcomeOf(exchange), metadata }]
  }

  fail(message: string): Events {
    return [...this.endAll(), { type: "RUN_ERROR", message }]
  }
}
