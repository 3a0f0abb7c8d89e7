/**
 * Runs the agent of one chat until it ends or is suspended, and stores the events. Safe to repeat.
 */
import { type Log, Session } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { End } from "../../End.ts"
import type { Link } from "../loop/link.ts"
import { begin } from "../loop/loop.ts"
import { jsonOfAnswer } from "../loop/output.ts"
import { backgroundKey, BeforeFinished, Waiting, withdraw } from "../loop/signals.ts"
import type { Options } from "../options/agent.ts"
import type { Place, Store } from "../options/host.ts"
import { numbered, type Stored } from "./records.ts"
import { mayPass, type Writer } from "./events/writer.ts"

const messagesIn = numbered("message", Schema.Unknown)
const isWaiting = Schema.is(Waiting)

/** The messages and signals that the agent has not read. */
const waitingIn = (
  log: Store,
  chat: string,
  read: number
): Stored<ReadonlyArray<typeof Waiting.Type & { number: number }>> =>
  log.mail(chat).pipe(
    Effect.flatMap((mail) => messagesIn(chat, mail)),
    Effect.map((messages) =>
      messages.flatMap(({ number, value }) => (number > read ? [{ ...(isWaiting(value) && value), number }] : []))
    )
  )

/** The messages of people that the agent has not read, and for which no question was withdrawn. */
export const unreadIn = (log: Store, chat: string, read: number): ReturnType<typeof waitingIn> =>
  Effect.map(waitingIn(log, chat, read), (waiting) => {
    const handled = new Set(waiting.map(({ about }) => about))
    return waiting.filter(
      ({ again, key, number, signal }) =>
        signal === undefined && again !== true && !handled.has(number) && !String(key).startsWith(backgroundKey)
    )
  })

/** Withdraws the open questions in favour of people's waiting messages. Returns whether any message is new. */
const giveWay = Effect.fnUntraced(function* (log: Store, chat: string, read: number) {
  const unread = yield* unreadIn(log, chat, read)
  for (const { key, number } of unread) yield* Session.send(log, chat, withdraw(number, key))
  return unread.length > 0
})

export const answerChat = Effect.fnUntraced(function* (
  place: Place,
  chat: string,
  options: Options<any>,
  writer: Writer,
  link: Link
): Effect.fn.Return<"again" | "rests", Log.LogError, any> {
  const { log } = place
  const agent = Effect.scoped(begin({ ...options, chat: true }, undefined, link))
  const exit = yield* Session.run(Effect.provideService(agent, BeforeFinished, Effect.orDie(writer.flush)), {
    id: chat,
    ...place,
    onInterrupt: "handOver"
  }).pipe(Effect.exit, writer.during)
  const { transcript } = writer
  const rest = (end: string, why?: string, tokens?: End["tokens"], value?: Schema.Json) => {
    writer.add(transcript.ofEnd(end, why, tokens, value))
    return Effect.as(writer.flush, "rests" as const)
  }
  if (Exit.isSuccess(exit)) {
    const end = exit.value
    if (end._tag !== "ModelFailed")
      return yield* rest(end._tag, undefined, end.tokens, "value" in end ? jsonOfAnswer(end.text) : undefined)
    // the error itself may hold the request
    yield* Effect.logError(`the model of the chat ${JSON.stringify(chat)} has failed: ${end.error.message}`)
    return yield* rest(end._tag, end.error.message, end.tokens)
  }
  const error = Option.getOrUndefined(Cause.findErrorOption(exit.cause))
  if (error?._tag === "LogError" && mayPass(error)) return yield* error
  if (error?._tag === "Suspended") {
    const mayWithdraw = error.questions.every(({ approver }) => approver === undefined)
    return mayWithdraw && (yield* giveWay(log, chat, transcript.read)) ? "again" : yield* rest("Suspended")
  }
  yield* Effect.logError(`the chat ${chat} cannot run`, exit.cause)
  // a defect may hold anything, and clients read this
  return yield* rest("Failed", error?.message ?? "the agent has died: see the log of the server")
})
