/**
 * Records beside a chat. They live in mailboxes that no program reads, because a mailbox accepts one entry per name from
 * any process, and the log encrypts it. The ids of these mailboxes contain `#`, which the id of a chat must not.
 */
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type { Store } from "./types.ts"

export type Stored<A> = Effect.Effect<A, Log.LogError>

export const record = (name: string, value: unknown = null): Log.Mail => ({
  question: name,
  askedAt: 0,
  reply: { answer: value as Schema.Json }
})

/** The entries named `${kind} ${number}`, in the order of their numbers. */
export const numbered = <A>(mail: ReadonlyArray<Log.Mail>, kind: string): Array<{ number: number; value: A }> =>
  mail
    .flatMap(({ question, reply }) =>
      question.startsWith(`${kind} `) && "answer" in reply
        ? [{ number: Number(question.slice(kind.length + 1)), value: reply.answer as A }]
        : []
    )
    .sort((a, b) => a.number - b.number)

/** The mailbox with a chat's background calls, its last stop and its deletion. */
export const controlOf = (chat: string): string => `${chat}#control`

export const deleted = record("deleted")

export const isDeleted = (log: Store, chat: string): Stored<boolean> =>
  Effect.map(log.mail(controlOf(chat)), (mail) => mail.some(({ question }) => question === deleted.question))

/** Follows `deleted` when nothing of the chat runs any more, so that its sessions may be removed. */
export const drained = record("drained")
