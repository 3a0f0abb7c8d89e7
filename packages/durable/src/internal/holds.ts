/**
 * Holds the sessions of a restored log, which has forgotten what they did after its backup. A hold is a row without a
 * body in the session's mailbox, so no reader sees it, and it is deleted with the session.
 *
 * - **Nobody opens a held session.** Every call and undo of a job needs an owner, so that covers all their paths.
 *   The error is `Unavailable`, for which services and runners try again, so a release needs to wake nobody.
 * - **The inbox leaves it alone.** The index never names a held session as due.
 * - **No yes is stored.** The first reply wins, so the operator could no longer deny that approval.
 */
import { isSignal } from "@toolscope/core/internal/shared/signals"
import type { Holds } from "@toolscope/core/internal/shared/store"
import { LogError, type Mail, Refused, Unavailable } from "@toolscope/core/Log"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Fragment } from "effect/sql/Statement"
import { runIdempotent } from "./failure.ts"
import { forceSyncCommit } from "./postgres.ts"
import { withLongTimeLimit } from "./timeLimit.ts"

export const isHeld = (sql: SqlClient, session: string | Fragment): Fragment =>
  sql`EXISTS (SELECT 1 FROM toolscope_mail WHERE session = ${session} AND question = 'toolscope hold')`

const isDenial = (answer: unknown): boolean => answer === false || Object(answer).approved === false

export const heldError = (session: string): LogError => {
  const cause = `session ${session} is held after a restore: check what it has done, then run \`toolscope sessions release\``
  return new LogError({ reason: new Unavailable({ cause }) })
}

/**
 * Whether this mail would let a job proceed: a message, or any answer but a denial. We recognise an answer by the `?`
 * in the id of its question. A signal is kept, because its sender may not try again.
 */
export const isMessageOrConsent = ({ question, reply }: Mail): boolean => {
  if (!("answer" in reply)) return false
  if (/^message \d+$/.test(question)) return true
  return question.includes("?") && !isSignal({ question }) && !isDenial(reply.answer)
}

export const refuseIfHeld = Effect.fnUntraced(function* (
  sql: SqlClient,
  session: string
): Effect.fn.Return<void, LogError> {
  if ((yield* runIdempotent(sql`SELECT 1 WHERE ${isHeld(sql, session)}`)).length === 0) return
  const why = "it was restored from a backup, and is held until an operator releases it"
  return yield* new LogError({ reason: new Refused({ session, why }) })
})

export const makeHolds = (sql: SqlClient): Holds => {
  const listSessionsWithMail = (condition: Fragment) =>
    Effect.map(
      runIdempotent(
        sql<{
          readonly session: string
        }>`SELECT DISTINCT session FROM toolscope_mail WHERE ${condition} ORDER BY session`
      ).pipe(withLongTimeLimit),
      Arr.map(({ session }) => session)
    )
  return {
    list: listSessionsWithMail(sql`question = 'toolscope hold'`),
    // The empty question is the row of an incarnation, which is stored when a run is requested.
    requested: listSessionsWithMail(sql`(question LIKE 'message %' AND body IS NOT NULL)
      OR (question = '' AND NOT EXISTS (SELECT 1 FROM toolscope_ticks WHERE session = toolscope_mail.session))`),
    hold: Effect.fnUntraced(function* (session) {
      yield* runIdempotent(sql`INSERT INTO toolscope_mail (session, question, asked) VALUES (${session}, 'toolscope hold', 0)
        ON CONFLICT DO NOTHING RETURNING ${forceSyncCommit(sql)}`)
      // Raise the owner's token, so that a process that runs the session can store nothing more.
      yield* runIdempotent(sql`UPDATE toolscope_sessions SET owner = owner + 1, pid = 0 WHERE id = ${session}`)
    }),
    check: (session) => refuseIfHeld(sql, session),
    release: (session) =>
      runIdempotent(sql`DELETE FROM toolscope_mail WHERE session = ${session} AND question = 'toolscope hold'`)
  }
}
