/**
 * Rebuilds records of the inbox that cannot be decrypted. Even a process that only lists the inbox stores some records,
 * perhaps under an encryption key that is retired by now. Those records can be rebuilt from their names, so we do not
 * need that key.
 */
import { inboxMailboxSuffix } from "@toolscope/core/internal/shared/inbox"
import type { LogError, Mail } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import { runIdempotent } from "./failure.ts"
import { heartbeat } from "./writeIndex.ts"

const valuelessRecordPattern = /^(?:raised|needed) /
const cutOffRecordPattern = /^cutOff \S+ (\d+)$/

/**
 * Fails with `error` for any other row. A `cutOff` record also needs the time at which the write's process counted as
 * dead, which we compute from its last heartbeat.
 */
export const rebuildRecordFromName = (
  sql: SqlClient,
  mailbox: string,
  question: string,
  error: LogError
): Effect.Effect<Mail, LogError> => {
  if (!mailbox.endsWith(inboxMailboxSuffix)) return Effect.fail(error)
  if (valuelessRecordPattern.test(question)) return Effect.succeed({ question, askedAt: 0, reply: { answer: null } })
  const seq = cutOffRecordPattern.exec(question)?.[1]
  if (seq === undefined) return Effect.fail(error)
  const session = mailbox.slice(0, -inboxMailboxSuffix.length)
  return Effect.map(
    runIdempotent(sql`SELECT MAX(alive) AS alive FROM toolscope_writes WHERE session = ${session}`),
    ([row]) => {
      const at = (Number(row!["alive"]) + heartbeat.timeoutSeconds) * 1_000
      return { question, askedAt: 0, reply: { answer: { seq: Number(seq), at } } }
    }
  )
}
