/**
 * A mere reader stores some records, perhaps under a key that is retired by now. Their names say all, so we can do without that key.
 */
import { mailboxSuffix } from "@toolscope/core/internal/shared/inbox"
import type { LogError, Mail } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import { use } from "./failure.ts"
import { life } from "./writeIndex.ts"

const withoutValue = /^(?:raised|needed) /
const cutOff = /^cutOff \S+ (\d+)$/

/** Fails with `error` for any other row. The signs of life give the time of a silent write again. */
export const deriveRecord = (
  sql: SqlClient,
  mailbox: string,
  question: string,
  error: LogError
): Effect.Effect<Mail, LogError> => {
  if (!mailbox.endsWith(mailboxSuffix)) return Effect.fail(error)
  if (withoutValue.test(question)) return Effect.succeed({ question, askedAt: 0, reply: { answer: null } })
  const seq = cutOff.exec(question)?.[1]
  if (seq === undefined) return Effect.fail(error)
  const session = mailbox.slice(0, -mailboxSuffix.length)
  return Effect.map(use(sql`SELECT MAX(alive) AS alive FROM toolscope_writes WHERE session = ${session}`), ([row]) => {
    const at = (Number(row!["alive"]) + life.silence) * 1_000
    return { question, askedAt: 0, reply: { answer: { seq: Number(seq), at } } }
  })
}
