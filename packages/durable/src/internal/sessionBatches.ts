/** Reads and deletes many sessions with a fixed number of statements. All ids are one parameter, as in `peek.ts`. */
import { programMailboxOf } from "@toolscope/core/internal/shared/runners"
import { signalEntryPrefix } from "@toolscope/core/internal/shared/signals"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import type { Fragment } from "effect/sql/Statement"
import { retryTransient } from "./failure.ts"
import { inDurableTransaction } from "./postgres.ts"
import type { SeenSession } from "./shared/upkeep.ts"
import type { TickRow } from "./takeoverBatch.ts"
import { withLongTimeLimit } from "./timeLimit.ts"

/** Larger sessions are left out of a batch, which would otherwise not fit into memory. */
const maxSessionLength = 100_000

/** A table `batch`, whose column `value` holds each of these rows as a JSON array. */
export const tableOf = (sql: SqlClient, rows: ReadonlyArray<ReadonlyArray<string | number>>): Fragment =>
  sql.onDialectOrElse({
    pg: () => sql`json_array_elements(CAST(CAST(${JSON.stringify(rows)} AS text) AS json)) AS batch`,
    orElse: () => sql`json_each(${JSON.stringify(rows)}) AS batch`
  })

/** An array lets PostgreSQL use the index of `column`, whatever number of rows it expects from JSON. */
export const isAmong = (sql: SqlClient, column: string, selectIds: Fragment): Fragment =>
  sql.onDialectOrElse({
    pg: () => sql`${sql.literal(column)} = ANY (ARRAY(${selectIds}))`,
    orElse: () => sql`${sql.literal(column)} IN (${selectIds})`
  })

export const selectIds = (sql: SqlClient, ids: ReadonlyArray<string>): Fragment =>
  sql`SELECT batch.value ->> 0 FROM ${tableOf(
    sql,
    ids.map((id) => [id])
  )}`

export const selectTicksOfSmallSessions = (
  sql: SqlClient,
  ids: ReadonlyArray<string>
): Effect.Effect<ReadonlyArray<TickRow & { readonly session: string }>, SqlError> => {
  const length = sql.onDialectOrElse({ pg: () => sql`octet_length(body)`, orElse: () => sql`length(body)` })
  const selectSmall = sql`${selectIds(sql, ids)}
    WHERE (SELECT SUM(${length}) FROM toolscope_ticks WHERE session = batch.value ->> 0) <= ${sql.literal(String(maxSessionLength))}`
  const rows = sql<TickRow & { readonly session: string }>`
    SELECT session, seq, body FROM toolscope_ticks WHERE ${isAmong(sql, "session", selectSmall)} ORDER BY session, seq`
  return retryTransient(withLongTimeLimit(rows))
}

export const selectUnbegunWithSignals = (sql: SqlClient): Effect.Effect<ReadonlyArray<string>, SqlError> => {
  const rows = sql<{ readonly session: string }>`SELECT DISTINCT session FROM toolscope_mail
    WHERE question LIKE ${`${signalEntryPrefix}%`} AND NOT EXISTS (SELECT 1 FROM toolscope_ticks WHERE session = toolscope_mail.session)`
  return Effect.map(retryTransient(withLongTimeLimit(rows)), (rows) => rows.map(({ session }) => session))
}

/** Deletes the sessions that have got no tick and no mail since they were seen. Returns the ids of the others. */
export const deleteUnchangedSessions = (
  sql: SqlClient,
  sessions: ReadonlyArray<SeenSession>
): Effect.Effect<ReadonlyArray<string>, SqlError> => {
  const seen = tableOf(
    sql,
    sessions.map(({ id, mailCount, updatedAt }) => [id, updatedAt, mailCount])
  )
  const selectUnchanged = sql`SELECT batch.value ->> 0 FROM ${seen}
    WHERE CAST(batch.value ->> 1 AS bigint) = (SELECT time FROM toolscope_ticks WHERE session = batch.value ->> 0 ORDER BY seq DESC LIMIT 1)
    AND CAST(batch.value ->> 2 AS bigint) = (SELECT COUNT(*) FROM toolscope_mail WHERE session = batch.value ->> 0 AND body IS NOT NULL)`
  const remove = Effect.gen(function* () {
    // delete the sessions first: that waits for an owner that is storing ticks, and afterwards no more can arrive
    const rows = yield* sql<{ readonly id: string }>`
      DELETE FROM toolscope_sessions WHERE ${isAmong(sql, "id", selectUnchanged)} RETURNING id`
    const ids = rows.map(({ id }) => id)
    const mailboxes = [...ids, ...ids.map(programMailboxOf)]
    yield* sql`DELETE FROM toolscope_ticks WHERE ${isAmong(sql, "session", selectIds(sql, ids))}`
    yield* sql`DELETE FROM toolscope_mail WHERE ${isAmong(sql, "session", selectIds(sql, mailboxes))}`
    // Ask which remain, because a repetition after a lost commit deletes nothing.
    const allIds = selectIds(
      sql,
      sessions.map(({ id }) => id)
    )
    const remaining = yield* sql<{
      readonly id: string
    }>`SELECT id FROM toolscope_sessions WHERE ${isAmong(sql, "id", allIds)}`
    return remaining.map(({ id }) => id)
  })
  return retryTransient(inDurableTransaction(sql, withLongTimeLimit(remove)))
}
