/**
 * The requests of AG-UI. We believe the messages of the user at the end of the history, replies to open questions, and the
 * results of calls that wait for the browser. A run without any of these joins the last answer.
 */
import type { Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { fanoutName } from "../provider/names.ts"
import { messagesOf } from "./agUiMessages.ts"
import { AgUi } from "./agUiSchema.ts"
import { AgUiStream } from "./agUiStream.ts"
import { browserTool } from "./browser.ts"
import { callsOf, type Exchanges, hasFailed } from "./exchanges.ts"
import { bodyOf, ChatId, contextWith, eventStream, OnPost, type Protocol, type Refusal, refuse } from "./http.ts"
import { exchangesOf } from "./readExchanges.ts"
import type { Said } from "./said.ts"
import { follow, reply, type QuestionReply, say, type Target, type ChatRequest } from "./turns.ts"

const Body = Schema.Struct({ ...AgUi.RunAgentInput.fields, threadId: ChatId })

const Declared = Schema.Struct({
  name: Schema.String.check(Schema.isPattern(/^(?!toolscope_)[\w.-]{1,128}$/)),
  description: Schema.String,
  parameters: Schema.optionalKey(Schema.JsonObject)
})
const isDeclared = Schema.is(Declared)
const declaredIn = Schema.decodeUnknownOption(Schema.Struct({ agUi: Schema.Struct({ tools: Schema.Array(Declared) }) }))

/** The browser checks the parameters of its own tools. */
const toolOf = ({ description, name, parameters = {} }: typeof Declared.Type): Tool.Any => {
  const schema = { type: "object", properties: {}, ...parameters }
  const jsonSchema = { input: () => schema, output: () => schema }
  const standard = { version: 1, vendor: "ag-ui", validate: (value: unknown) => ({ value }), jsonSchema } as const
  return browserTool(name, { description, parameters: { "~standard": standard } })
}

/** A client must not replace a tool of the server, nor break the chat with a name that is taken. */
export const withToolsIn = (
  context: Schema.Json | undefined,
  own: ReadonlyArray<Tool.Any>
): ReadonlyArray<Tool.Any> => {
  const taken = new Set([fanoutName, "run_code", ...own.map(({ name }) => name)])
  const declared = Option.getOrUndefined(declaredIn(context))?.agUi.tools ?? []
  return [...own, ...declared.filter(({ name }) => taken.size < taken.add(name).size).map(toolOf)]
}

const partOf = (part: AgUi.ContentPart): Said["parts"][number] => {
  if (part.type === "text") return { type: "text", text: part.text }
  const { mimeType = part.type === "document" ? "application/pdf" : `${part.type}/*`, type, value } = part.source
  const urls = { data: `data:;base64,${value.replace(/^data:[^,]*;base64,/, "")}`, url: value, file: "file:" }
  return { type: "file", mediaType: mimeType, url: urls[type] }
}

const saidIn = ({ content, id }: AgUi.UserMessage): Said => ({
  id,
  parts: typeof content === "string" ? [{ type: "text", text: content }] : content.map(partOf)
})

/** The messages of the user after the last answer. A failed answer does not count, so that a run tries it again. */
const newIn = (messages: ReadonlyArray<AgUi.Message>, { last }: Exchanges): ReadonlyArray<AgUi.UserMessage> => {
  const after = messages.findLastIndex(({ role }) => role === "assistant" || role === "tool")
  const ofUser = (list: typeof messages) => list.filter((message) => message.role === "user")
  const fresh = ofUser(messages.slice(after + 1))
  return fresh.length === 0 && hasFailed(last) ? ofUser(messages).filter(({ id }) => id === last!.id) : fresh
}

const readApproval = Schema.decodeUnknownOption(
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

const repliesIn = Effect.fnUntraced(function* (
  { messages, resume = [] }: AgUi.RunAgentInput,
  exchanges: Exchanges
): Effect.fn.Return<ReadonlyArray<QuestionReply>, Refusal> {
  const replies: Array<QuestionReply> = []
  for (const { interruptId, payload = null, status } of resume) {
    const question = exchanges.open.get(interruptId)
    if (question === undefined) continue
    const given = Option.getOrUndefined(readApproval(payload))
    if (status === "cancelled") replies.push({ question, denied: undefined })
    else if (question.kind !== "approval") replies.push({ question, answer: payload as Schema.Json })
    else if (given === undefined)
      return yield* refuse(400, `the payload for ${interruptId} must be { approved: boolean }`)
    else {
      const { always, approved, editedArgs: params, reason } = Predicate.isBoolean(given) ? { approved: given } : given
      const more = { ...(params !== undefined && { params }), ...(always === true && { always }) }
      const answer = Object.keys(more).length === 0 || { approved: true, ...more }
      replies.push(approved ? { question, answer } : { question, denied: reason })
    }
  }
  for (const { id, question } of exchanges.all.flatMap(callsOf)) {
    if (question?.state !== "open" || question.kind !== "browser") continue
    const result = messages.findLast((one): one is AgUi.ToolMessage => one.role === "tool" && one.toolCallId === id)
    if (result === undefined || result.id === `result-${id}`) continue
    const output = result.content as Schema.Json
    replies.push({ question, answer: result.error === undefined ? { output } : { error: result.error } })
  }
  return replies
})

export const agUi: Protocol = {
  path: "/api/ag-ui",
  messages: ({ all }, { showErrors }) => messagesOf(all, showErrors),
  post: Effect.fnUntraced(function* (visit) {
    const input = yield* bodyOf(visit, Body)
    const { messages, runId, threadId, tools } = input
    yield* OnPost.useSync((tell) => tell(threadId, visit.owner))
    const wrong = tools.find((tool): boolean => !isDeclared(tool))
    if (wrong !== undefined)
      return yield* refuse(
        400,
        `the tool ${JSON.stringify(wrong.name)} needs a name of letters, digits, _ and -, and a JSON Schema`
      )
    const exchanges = yield* exchangesOf(visit, threadId)
    const given = { tools, context: input.context, state: input.state ?? null } as Schema.JsonObject
    const fields = Predicate.isObject(input.forwardedProps) ? (input.forwardedProps as Schema.JsonObject) : {}
    const turn: ChatRequest = { ...visit, id: threadId, exchanges }
    const said = yield* Effect.forEach(newIn(messages, exchanges), (message) =>
      Effect.map(contextWith(visit, threadId, fields, message), (context) => ({
        ...saidIn(message),
        context: Object.assign({}, context, { agUi: given })
      }))
    )
    const replies = yield* repliesIn(input, exchanges)
    yield* reply(turn, replies)
    let target: Target | undefined = exchanges.last && (() => exchanges.last)
    for (const one of said)
      if (one === said.at(-1) || !exchanges.keys.has(one.id))
        target = yield* say({ ...turn, context: one.context }, one)
    const events =
      target === undefined
        ? Stream.succeed<AgUi.Event>({ type: "RUN_FINISHED", threadId, runId, outcome: { type: "success" } })
        : follow(turn, target, new AgUiStream(input, exchanges, visit.showErrors), replies)
    const started = Stream.succeed<AgUi.Event>({ type: "RUN_STARTED", threadId, runId })
    return eventStream(Stream.map(Stream.concat(started, events), (event) => JSON.stringify(event)))
  })
}
