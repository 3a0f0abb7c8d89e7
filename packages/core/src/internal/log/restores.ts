/** The times at which an operator has said that this log was restored from a backup. It may have forgotten whole jobs from before them. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { storeOf } from "./store.ts"

const mailbox = "#toolscope-restores"

export const markRestore = (log: Log): Effect.Effect<unknown, LogError> =>
  Effect.flatMap(Clock.currentTimeMillis, (now) =>
    log.post(mailbox, { question: `restored ${now}`, askedAt: now, reply: { answer: { version: 1 } } })
  )

/** In milliseconds since 1970, or `-Infinity` if the log was never restored. */
export const readLastRestore = (log: Log): Effect.Effect<number, LogError> =>
  Effect.map(storeOf(log).readMailbox(mailbox), (marks) => Math.max(...marks.map(({ askedAt }) => askedAt)))
