/**
 * Gives a chat the new input of a request, and streams the answer. Both protocols send their whole history with every
 * request, so each function first checks what the chat has, and a repeated request does nothing twice.
 *
 * In the routes, a *reply* is the client's response to a question, such as an approval. A message's *key* makes the
 * chat read it only once; for a new message, it is the client's id.
 */
import type { Tool } from "@toolscope/core"
import { logError } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import * as Hash from "effect/Hash"
import type * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { IsHttpResponse } from "../service/events/textPreview.ts"
import { queueOf } from "../service/methods/queued.ts"
import { type SendState, SendStateKey } from "../service/methods/sendState.ts"
import { callsOf, type Exchange, type Exchanges, hasFailed, type Question } from "./exchanges.ts"
import { type Failure, refuse, type AuthenticatedRequest } from "./http.ts"
import {
  matchesSentMessage,
  matchesStoredMessage,
  loadMessageContent,
  type UserMessage,
  type ContentPart,
  joinTextParts
} from "./userMessage.ts"

/** A request about one chat. */
export interface ChatRequest extends AuthenticatedRequest {
  readonly id: string
  readonly exchanges: Exchanges
  /** Present if the route has read it beside the history, for a new message. */
  readonly sendState?: SendState | undefined
}

/** An answer or a denial. The value of `denied` is the reason, if the user has given one. */
export type QuestionReply = { readonly question: Question } & (
  { readonly answer: Schema.Json } | { readonly denied: string | undefined }
)

/** Finds the exchange that a response follows, once the chat has read the request. */
export type FindExchange = () => Exchange | undefined

type SubmitMessage = (request: ChatRequest, userMessage: UserMessage) => Effect.Effect<FindExchange, Failure>

const finderById =
  ({ all }: Exchanges, id: string): FindExchange =>
  () =>
    all.findLast((exchange) => exchange.id === id)

const finderOfReplacement =
  ({ all }: Exchanges, { id, message }: Exchange): FindExchange =>
  () =>
    all.findLast((exchange) => exchange.id === id && exchange.message.number > message.number)

const senderOptions = ({ context, owner }: ChatRequest) => ({ owner, ...(context === undefined ? {} : { context }) })

/** The `body` in the context of the request, as a list of one item. Empty if there is none. */
const requestBodyAsList = ({ context }: ChatRequest): ReadonlyArray<Schema.Json> =>
  context?.["body"] === undefined ? [] : [context["body"]]

const displayOptions = ({ shown = {} }: UserMessage): { readonly shown?: Schema.Json } =>
  Object.keys(shown).length === 0 ? {} : { shown }

const toMessageContent = (parts: ReadonlyArray<ContentPart>): Tool.ModelOutput =>
  parts.length === 1 && parts[0]!.type === "text" ? parts[0]!.text : parts

const refuseEarlyEdit = (): Effect.Effect<never, Failure> =>
  refuse(409, "the agent has not read this message yet: edit it later, or send another one")

/**
 * Refuses a message that was just sent as `number`, if an earlier one has its id and another content, because the agent
 * skips the later one as a duplicate. No check before sending can rule that out: the earlier message may be stored
 * meanwhile, or may have left the queue without an event that the request has seen.
 */
const refuseIfSkipped = Effect.fnUntraced(function* (
  { chat, exchanges, id }: ChatRequest,
  userMessage: UserMessage,
  number: number
): Effect.fn.Return<void, Failure> {
  // Usually the request has seen every earlier message, and needs no further read.
  const followsLastExchange = number === (exchanges.last?.message.number ?? 0) + 1
  if (followsLastExchange) return
  const first = yield* queueOf(chat).findFirstWithKey(id, userMessage.id)
  if (first === undefined || first.number === number) return
  if (!(yield* matchesSentMessage(id, first, userMessage))) return yield* refuseEarlyEdit()
})

/** Sends a message, unless the chat has it. A known id with another content is an edit. A message whose answer has failed is answered again. */
export const sendMessage: SubmitMessage = Effect.fnUntraced(function* (request, userMessage) {
  const { chat, exchanges, id } = request
  const findExchange = finderById(exchanges, userMessage.id)
  const existing = findExchange()
  // The id becomes the message's key, and this prefix is reserved for our own keys.
  if (userMessage.id.startsWith("toolscope/"))
    return yield* refuse(400, 'the id of a message must not begin with "toolscope/"')
  if (existing === undefined && exchanges.messageKeys.has(userMessage.id))
    return yield* refuse(409, "an edit or a regeneration has dropped this message: load the history again")
  if (existing !== undefined && !(yield* matchesStoredMessage(request, existing, userMessage))) {
    // Changed content is an edit, unless an edit has replaced this very text: a delayed copy of the first request must
    // not undo it.
    if (!existing.earlierTexts.includes(joinTextParts(userMessage))) return yield* editMessage(request, userMessage)
    return yield* refuse(409, "an edit has replaced this text: load the history again, or send its messageId")
  }
  const isRetryOfFailure = existing === exchanges.last && hasFailed(existing)
  if (existing !== undefined && !isRetryOfFailure) return findExchange
  // Sending the message again under its key retries a failed answer. Regenerate instead if the stored key is that of
  // an edit or a regeneration, if the client may no longer have the files, or if the body may choose another model.
  if (
    existing !== undefined &&
    (existing.message.key !== userMessage.id ||
      existing.message.files !== undefined ||
      requestBodyAsList(request).length > 0)
  )
    return yield* regenerateAnswer(request, userMessage)
  // While a call waits for a reviewer, the agent would leave the message unread, and no history would show it.
  const lastCalls = exchanges.last === undefined ? [] : callsOf(exchanges.last)
  if (lastCalls.some(({ end, waitsForReviewer }) => !end && waitsForReviewer === true))
    return yield* refuse(409, "the answer waits for a reviewer: write again after that decision, or stop the chat")
  const number = yield* chat.send(id, toMessageContent(yield* loadMessageContent(request, userMessage)), {
    ...senderOptions(request),
    ...displayOptions(userMessage),
    ...(request.sendState && { [SendStateKey]: request.sendState }),
    key: userMessage.id
  })
  if (existing === undefined) yield* refuseIfSkipped(request, userMessage, number)
  // Forget the failure, so that the response waits for the new attempt.
  else existing.end = undefined
  return findExchange
})

/** Refuses a different text under the id of a queued message, because the chat would drop it as a duplicate. */
const sendUnlessQueued: SubmitMessage = Effect.fnUntraced(function* (request, userMessage) {
  const { chat, id, owner } = request
  const queued = yield* queueOf(chat).read(id, { owner })
  if (queued.some(({ key, text }) => key === userMessage.id && text !== joinTextParts(userMessage)))
    return yield* refuseEarlyEdit()
  return yield* sendMessage(request, userMessage)
})

export const editMessage: SubmitMessage = Effect.fnUntraced(function* (request, userMessage) {
  const { chat, exchanges, id } = request
  const existing = finderById(exchanges, userMessage.id)()
  if (existing === undefined) return yield* sendUnlessQueued(request, userMessage)
  const { key: previousKey = "", number } = existing.message
  const parts = yield* loadMessageContent(request, userMessage)
  const content = [...parts, ...Object.values(displayOptions(userMessage)), ...requestBodyAsList(request)]
  const digestSuffix = ` to ${Hash.string(JSON.stringify(content))}`
  const findExchange = finderById(exchanges, userMessage.id)
  // The key of an edit ends with a hash of its content, so a repeated request finds that its edit has been made.
  if (existing === exchanges.last && previousKey.endsWith(digestSuffix) && !hasFailed(existing)) return findExchange
  const key = `edit of ${number}${digestSuffix}`
  yield* chat.send(id, toMessageContent(parts), {
    ...senderOptions(request),
    ...displayOptions(userMessage),
    key,
    replaces: number
  })
  return () => (exchanges.messageKeys.has(key) ? findExchange() : undefined)
})

/**
 * `useChat` also regenerates to retry, so the message may never have arrived. Many pages also edit by regenerating
 * with another text.
 */
export const regenerateAnswer: SubmitMessage = Effect.fnUntraced(function* (request, userMessage) {
  const { chat, exchanges, id } = request
  const existing = finderById(exchanges, userMessage.id)()
  if (existing === undefined) return yield* sendUnlessQueued(request, userMessage)
  if (!(yield* matchesStoredMessage(request, existing, userMessage))) return yield* editMessage(request, userMessage)
  const replacedNumber = yield* chat.regenerate(id, { ...senderOptions(request), message: existing.message.number })
  // Another number means that the service has joined an earlier regeneration, whose exchange we already have.
  return replacedNumber === existing.message.number
    ? finderOfReplacement(exchanges, existing)
    : finderById(exchanges, userMessage.id)
})

/** Ignores the error for a question that has closed meanwhile. The events then tell the client how it has ended. */
export const submitReplies = (
  request: ChatRequest,
  replies: ReadonlyArray<QuestionReply>
): Effect.Effect<void, Failure> =>
  Effect.forEach(
    replies,
    (questionReply) => {
      const { chat, id, owner } = request
      const { question } = questionReply.question
      const responder = { by: owner, owner, ...(request.userContext && { context: request.userContext }) }
      const submitReply =
        "answer" in questionReply
          ? chat.answer(id, question, questionReply.answer, responder)
          : chat.deny(id, question, {
              ...responder,
              ...(questionReply.denied === undefined ? {} : { reason: questionReply.denied })
            })
      return Effect.catchIf(
        submitReply,
        ({ reason }) => ["AlreadyAnswered", "Withdrawn", "UnknownQuestion"].includes(reason._tag),
        () => Effect.void
      )
    },
    { discard: true }
  )

/** Writes one response in a protocol. */
export interface Renderer<A> {
  /** Returns what has changed since the last call. */
  readonly update: (exchange: Exchange) => ReadonlyArray<A>
  /** `exchange` has no `end` if a later message has taken its place. */
  readonly finish: (exchange: Exchange) => ReadonlyArray<A>
  readonly fail: (message: string) => ReadonlyArray<A>
}

/**
 * The most events that a response buffers for a slow client. We read ahead because the log may drop their transient
 * parts meanwhile.
 */
const maxBufferedEvents = 10_000

/** Streams an exchange until the agent has consumed the replies and is idle, or has turned to a later message. */
export const streamAnswer = <A>(
  { chat, closed, exchanges, id, owner, showErrors }: ChatRequest,
  findExchange: FindExchange,
  renderer: Renderer<A>,
  replies: ReadonlyArray<QuestionReply> = []
): Stream.Stream<A> => {
  const { cursor: startCursor } = exchanges
  let exchange: Exchange | undefined
  let isFinished = false
  const finishWith = (lastItems: ReadonlyArray<A>): ReadonlyArray<A> => {
    isFinished = true
    return lastItems
  }
  const renderChanges = (): ReadonlyArray<A> => {
    exchange ??= findExchange()
    const { lastEnded } = exchanges
    // A chat that cannot run may end before it reads the request. Then no exchange appears, and no question closes.
    const cannotRun = lastEnded?.end === "Failed" && lastEnded.cursor > startCursor
    if (exchange === undefined) {
      if (!cannotRun) return []
      return finishWith(renderer.fail((showErrors ? lastEnded.why : undefined) ?? "The chat cannot run."))
    }
    const changes = renderer.update(exchange)
    const isStillAnswering = exchange === exchanges.last && exchange.end === undefined
    // A question may be asked again under the same id, so compare the cursors.
    const isStillOpen = ({ question }: QuestionReply) =>
      exchanges.openQuestions.get(question.question)?.cursor === question.cursor
    if (isStillAnswering || (!cannotRun && replies.some(isStillOpen))) return changes
    return finishWith([...changes, ...renderer.finish(exchange)])
  }
  const liveItems = chat.events(id, { after: startCursor, owner }).pipe(
    Stream.provideService(IsHttpResponse, true),
    Stream.buffer({ capacity: maxBufferedEvents }),
    Stream.interruptWhen(closed.await),
    Stream.chunks,
    Stream.map((events) => (exchanges.add(events), renderChanges())),
    Stream.takeUntil(() => isFinished),
    Stream.flattenIterable
  )
  const unlessFinished = (stream: () => Stream.Stream<A, Failure>) =>
    Stream.suspend(() => (isFinished ? Stream.empty : stream()))
  return Stream.suspend(() => Stream.fromIterable(renderChanges())).pipe(
    Stream.concat(unlessFinished(() => liveItems)),
    // Clients treat a stream that merely closes as a success, so report an error if the events end early.
    Stream.concat(
      unlessFinished(() =>
        Stream.fromIterable(renderer.fail(closed.isOpen() ? "The server is restarting." : "The chat was deleted."))
      )
    ),
    Stream.catch((error) =>
      Stream.fromIterableEffect(
        Effect.as(logError(`the chat ${id} cannot be read`, error), renderer.fail("The chat cannot be reached."))
      )
    )
  )
}
