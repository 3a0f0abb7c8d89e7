/**
 * Takes a session over and reads its ticks in one round trip to PostgreSQL. The server runs both statements in order, in
 * one transaction. The *gap* is the range of ticks that the caller already knows.
 *
 * - **Read after the lock.** The takeover waits for an earlier owner that is storing ticks. Only under `READ COMMITTED`
 *   does the read then see those ticks, so under any other isolation it returns none.
 * - **A small answer.** The session's row stays locked until the server has sent all rows. So that a frozen process
 *   cannot hold the lock, the read returns none if they might not fit into the buffers of the socket.
 */
import type { Gap } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"

const maxAnswerBytes = 64_000

export interface TickRow {
  readonly seq: number
  readonly body: string
}

/** The rows of the takeover, and the ticks outside the gap. If there are no ticks, the caller must read them itself. */
type TakeoverAndTicks<Row> = readonly [takeover: ReadonlyArray<Row>, ticks: ReadonlyArray<TickRow>]

export const takeOverAndRead = <Row extends object>(
  sql: SqlClient,
  takeover: readonly [text: string, values: ReadonlyArray<unknown>],
  session: string,
  { from, to }: Gap
): Effect.Effect<TakeoverAndTicks<Row>, SqlError> => {
  const selectAll = sql`SELECT seq, body FROM toolscope_ticks WHERE session = ${session}`
  const read = sql`SELECT seq, body FROM (
      SELECT seq, body, SUM(octet_length(body)) OVER () AS bytes
      FROM (${selectAll} AND seq < ${from} UNION ALL ${selectAll} AND seq >= ${to}) AS ticks
    ) AS measured
    WHERE bytes <= ${maxAnswerBytes} AND current_setting('transaction_isolation') = 'read committed' ORDER BY seq`
  const run = Effect.flatMap(sql.reserve, (connection): Effect.Effect<ReadonlyArray<unknown>, SqlError> =>
    // a driver without batches, such as PGlite, only takes over
    connection.executeBatch === undefined
      ? Effect.map(connection.execute(...takeover, undefined), (rows) => [rows, []])
      : connection.executeBatch([takeover, read.compile()])
  )
  return Effect.scoped(run) as Effect.Effect<TakeoverAndTicks<Row>, SqlError>
}
