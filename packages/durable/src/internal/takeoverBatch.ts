/**
 * Takes a session over and reads it in one round trip to PostgreSQL. The server runs both statements in order, in
 * one transaction.
 *
 * - **Read after the lock.** The takeover waits for an earlier owner that is storing ticks. Only under `READ COMMITTED`
 *   does the read then see those ticks, so under any other isolation it returns none.
 * - **A small answer.** The session's row stays locked until the server has sent all rows. So that a frozen process
 *   cannot hold the lock, the read returns none if they might not fit into the buffers of the socket.
 */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import type { Statement } from "effect/sql/Statement"

const maxAnswerBytes = 64_000

export interface TickRow {
  readonly seq: number
  readonly body: string
}

/** The rows of the takeover, and those of the read. If the read has none, the caller must repeat it. */
type TakeoverAndRead<Row, ReadRow> = readonly [takeover: ReadonlyArray<Row>, read: ReadonlyArray<ReadRow>]

/** `select` has a column `body`. Its rows come in any order. */
export const takeOverAndRead = <Row extends object, ReadRow extends object>(
  sql: SqlClient,
  takeover: readonly [text: string, values: ReadonlyArray<unknown>],
  select: Statement<ReadRow>
): Effect.Effect<TakeoverAndRead<Row, ReadRow>, SqlError> => {
  const read = sql`SELECT * FROM (
      SELECT *, SUM(COALESCE(octet_length(body), 0)) OVER () AS bytes FROM (${select}) AS found
    ) AS measured
    WHERE bytes <= ${maxAnswerBytes} AND current_setting('transaction_isolation') = 'read committed'`
  const run = Effect.flatMap(sql.reserve, (connection): Effect.Effect<ReadonlyArray<unknown>, SqlError> =>
    // a driver without batches, such as PGlite, only takes over
    connection.executeBatch === undefined
      ? Effect.map(connection.execute(...takeover, undefined), (rows) => [rows, []])
      : connection.executeBatch([takeover, read.compile()])
  )
  return Effect.scoped(run) as Effect.Effect<TakeoverAndRead<Row, ReadRow>, SqlError>
}
