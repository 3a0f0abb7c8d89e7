/**
 * A chat does not become idle while a shell command runs, and that command may be a server, which never ends. So a
 * sender who waits for the answer must watch the events to learn of an open question.
 */
import { type Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Service } from "../service/methods/methods.ts"
import { ServiceLogKey } from "../service/reply/quota.ts"
import { type Call, callsOf, type Exchanges } from "./exchanges.ts"
import type { Failure } from "./http.ts"
import { readExchanges } from "./readExchanges.ts"

/** A command reports an empty output when it starts. */
const isRunningCommand = ({ end, progress }: Call): boolean =>
  progress?.output !== undefined && (end === undefined || end.outcome === "Running")

/**
 * The event that closes a question comes a moment after its reply, so we check the questions in the log. Also removes
 * from `openQuestions` those that the log has closed.
 */
const hasQuestionDuringCommand = Effect.fnUntraced(function* (
  log: Log.Log,
  chatId: string,
  { all: exchanges, openQuestions }: Exchanges
): Effect.fn.Return<boolean, Log.LogError> {
  if (openQuestions.size === 0 || !exchanges.flatMap(callsOf).some(isRunningCommand)) return false
  const storedQuestions = yield* Session.questions(log, chatId)
  const isOpen = (id: string): boolean =>
    storedQuestions.some((question) => question.id === id && question.state === "open")
  for (const id of openQuestions.keys())
    if (storedQuestions.some((question) => question.id === id) && !isOpen(id)) openQuestions.delete(id)
  return [...openQuestions.keys()].some(isOpen)
})

export const awaitQuestionDuringCommand = Effect.fnUntraced(function* (
  chat: Service,
  chatId: string,
  owner: string
): Effect.fn.Return<Exchanges, Failure> {
  const exchanges = yield* readExchanges({ chat, owner }, chatId)
  const checkForQuestion = (): Effect.Effect<boolean, Log.LogError> =>
    hasQuestionDuringCommand(Reflect.get(chat, ServiceLogKey) as Log.Log, chatId, exchanges)
  if (yield* checkForQuestion()) return exchanges
  const triggeringEvent = yield* chat.events(chatId, { owner, after: exchanges.cursor }).pipe(
    Stream.filterEffect((event) => {
      exchanges.add([event])
      return event._tag === "Asked" || event._tag === "Progress" ? checkForQuestion() : Effect.succeed(false)
    }),
    Stream.runHead
  )
  return Option.isSome(triggeringEvent) ? exchanges : yield* Effect.never
})
