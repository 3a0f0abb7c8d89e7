/**
 * The state that `send` reads before it posts a message. A route reads this beside the chat's history, which saves a round trip
 * to the log.
 */
import type { Log } from "@toolscope/core"
import { findLastMessageNumber } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { Store } from "../../options/host.ts"
import { controlMailboxOf, type LogEffect } from "../records.ts"
import type { Service } from "./methods.ts"

export interface SendState {
  readonly log: Store
  readonly chat: string
  readonly controlMail: ReadonlyArray<Log.Mail>
  /** An exit, so that `send` can report a deleted chat or a wrong owner before a failure of this read. */
  readonly lastSentNumber: Exit.Exit<number, Log.LogError>
  /** By `performance.now`. */
  readonly readAt: number
}

/** An older state is read again, because a slow callback or a long history has given others time to delete the chat. */
const maxAgeMillis = 50

export const readSendState = (log: Store, chat: string): LogEffect<SendState> =>
  Effect.zipWith(
    log.mail(controlMailboxOf(chat)),
    Effect.exit(findLastMessageNumber(log, chat)),
    (controlMail, lastSentNumber) => ({ log, chat, controlMail, lastSentNumber, readAt: performance.now() }),
    { concurrent: true }
  )

/** Names the method of the service that reads the state, and the private option by which `send` gets it back. */
export const SendStateKey: unique symbol = Symbol.for("@toolscope/agent/SendState")

/** Returns `undefined` for a test double, and after a failure. `send` then reads the state itself, and reports the error. */
export const prefetchSendState = (service: Service, chat: string): Effect.Effect<SendState | undefined> => {
  const read = Reflect.get(service, SendStateKey) as ((chat: string) => LogEffect<SendState>) | undefined
  return read === undefined ? Effect.undefined : Effect.orElseSucceed(read(chat), () => undefined)
}

/** Uses the state in the options of `send`, unless it is old, or the application's wrapper has redirected the message. */
export const reuseOrReadSendState = (log: Store, chat: string, options: object): LogEffect<SendState> => {
  const state = Reflect.get(options, SendStateKey) as SendState | undefined
  const isUsable = state?.log === log && state.chat === chat && performance.now() - state.readAt <= maxAgeMillis
  return isUsable ? Effect.succeed(state) : readSendState(log, chat)
}
