/**
 * The statement that stores ticks, of any number of sessions at once. `tickQueue.ts` decides when it runs.
 *
 * Say process A freezes, and process B takes its job over, which raises the session's token. When A wakes up, it sends
 * its ticks with the old token. The statement joins each tick to its session by that token, so it leaves those ticks
 * out, and stores those of A's other jobs. We then mark that owner as replaced.
 */
import { baseFormat } from "@toolscope/core/internal/shared/chats"
import type { LogError } from "@toolscope/core/Log"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Scope } from "effect/Scope"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import type { Fragment } from "effect/sql/Statement"
import { rowCountFieldOf, maxRowsPerStatement } from "./drivers.ts"
import { toLogError } from "./failure.ts"
import type { Writer } from "./groupCommit.ts"
import { forceSyncCommit } from "./postgres.ts"
import { tableOf } from "./sessionBatches.ts"
import type { LogSetup } from "./logSetup.ts"
import { tickRowIdentity } from "./rowText.ts"

/** One owner of a session: the process that opened it with this token. */
export interface Owner extends Writer {
  readonly session: string
  readonly token: number
  isReplaced: boolean
  /** The number of ticks that this owner has appended. */
  appendedCount: number
  /** The number of those ticks whose statement has completed. */
  storedCount: number
  /** When we sent the last statement that checked the token, by `performance.now`. */
  tokenCheckedAt: number
  /** Set if the database had no space for one of its ticks. Its later ticks are dropped, because they would leave a gap. */
  diskFullError?: LogError
}

/** A tick that has been appended, and waits to be stored. */
export interface PendingTick {
  readonly format: number
  readonly owner: Owner
  readonly seq: number
  readonly time: number
  readonly tickJson: string
  /** Whether the tick cannot change the inbox. */
  readonly cannotChangeInbox: boolean
  /** The tick's changes to the index of writes as JSON, or `""` if it has none. */
  readonly writeIndexMarks: string
}

export type Connect = Effect.Effect<Connection, SqlError, Scope>

/** The number of values that the insert takes for each tick. */
const valuesPerTick = 7

/** Stores the ticks of those owners that still own their sessions, and sets `isReplaced` on the others. */
type StoreTicks = (rows: ReadonlyArray<PendingTick>, connect?: Connect) => Effect.Effect<void, SqlError | LogError>

export const makeStoreTicks = (setup: LogSetup): StoreTicks => {
  const { encryption, hasInboxIndex, hasWorkTable, sql, usesPostgres } = setup
  const hasWriteIndex = setup.writeIndex !== undefined
  const rowsPerInsert = maxRowsPerStatement(sql, valuesPerTick)
  const rowCountField = rowCountFieldOf(sql)
  // SQLite has one writer at a time. PostgreSQL has to lock the rows that the statement relies on.
  const lockSessionRows = sql.onDialectOrElse({ pg: () => sql`FOR SHARE OF toolscope_sessions`, orElse: () => sql`` })

  /**
   * The text of the statement that checks who owns the sessions, and stores only the ticks of those owners. It
   * inserts them in order, because a trigger applies each tick to the index of writes. `ticks` yields the values of
   * `insertRows` as `column1` to `column7`.
   */
  const compileTickInsert = (ticks: Fragment): string => {
    const [quietColumn, quietValue] = hasInboxIndex
      ? [sql`, quiet`, sql`, NULLIF(CAST(column6 AS integer), 0)`]
      : [sql``, sql``]
    const [marksColumn, marksValue] = hasWriteIndex ? [sql`, marks`, sql`, NULLIF(column7, '')`] : [sql``, sql``]
    return sql`
        INSERT INTO toolscope_ticks (session, seq, time, body, owner ${quietColumn} ${marksColumn})
        SELECT id, CAST(column2 AS integer), CAST(column3 AS bigint), column4, toolscope_sessions.owner ${quietValue} ${marksValue}
        FROM toolscope_sessions JOIN ${ticks}
        ON id = column1 AND toolscope_sessions.owner = CAST(column5 AS integer)
        WHERE ${forceSyncCommit(sql)} ORDER BY 1, 2 ${lockSessionRows}
        ON CONFLICT (session, seq) DO UPDATE SET owner = excluded.owner`.compile()[0]
  }
  const columns = Arr.makeBy(valuesPerTick, (i) => sql.literal(`column${i + 1}`))
  const compileInsertOfRows = (rowCount: number): string =>
    compileTickInsert(
      sql`(VALUES ${sql.csv(Arr.replicate(sql`(${sql.csv(columns.map(() => sql`${0}`))})`, rowCount))}) AS ticks`
    )
  const insertOneRowText = compileInsertOfRows(1)
  // one array for each column, so that PostgreSQL plans one statement for groups of every size
  const insertColumnArraysText = compileTickInsert(
    sql`unnest(${sql.csv(columns.map(() => sql`CAST(${0} AS text[])`))}) AS ticks (${sql.csv(columns.map((name) => sql`${name}`))})`
  )
  const buildTickInsert = (
    rows: ReadonlyArray<ReadonlyArray<string | number>>
  ): readonly [string, ReadonlyArray<unknown>] => {
    if (rows.length === 1) return [insertOneRowText, rows[0]!]
    if (!usesPostgres) return [compileInsertOfRows(rows.length), rows.flat()]
    return [insertColumnArraysText, columns.map((_, i) => rows.map((row) => String(row[i])))]
  }

  /** Keeps an earlier release from taking over a session that it could not continue. */
  const raiseFormats = (ticks: ReadonlyArray<PendingTick>): Effect.Effect<unknown, SqlError> => {
    const rows = ticks.map(({ format, owner: { session, token } }) => [session, token, format] as const)
    if (!usesPostgres || !rows.every(([session]) => session.isWellFormed()))
      return Effect.forEach(
        rows,
        ([session, token, format]) =>
          sql`UPDATE toolscope_sessions SET format = ${format} WHERE id = ${session} AND owner = ${token} AND COALESCE(format, 1) < ${format}`
      )
    // all sessions wait for this commit, so it must not take a round trip for each
    return sql`WITH raised AS (
          SELECT value ->> 0 AS session, CAST(value ->> 1 AS integer) AS token, MAX(CAST(value ->> 2 AS integer)) AS highest
          FROM ${tableOf(sql, rows)} GROUP BY 1, 2
        ) UPDATE toolscope_sessions SET format = highest FROM raised
        WHERE id = ANY (ARRAY(SELECT session FROM raised)) AND id = session AND owner = token AND COALESCE(format, 1) < highest`
  }

  const storeTicks = (
    rows: ReadonlyArray<PendingTick>,
    connect: Connect = sql.reserve
  ): Effect.Effect<void, SqlError | LogError> => {
    const ticksOfHigherFormat = rows.filter(({ format }) => hasWorkTable && format > baseFormat)
    if (ticksOfHigherFormat.length === 0) return insertRows(rows, connect)
    return Effect.flatMap(raiseFormats(ticksOfHigherFormat), () => insertRows(rows, connect))
  }

  // Every tool call waits for this insert. So it runs precompiled text on a connection, and skips the client's spans
  // and templates.
  const insertRows = (rows: ReadonlyArray<PendingTick>, connect: Connect): Effect.Effect<void, SqlError | LogError> => {
    if (rows.length > rowsPerInsert)
      return Effect.forEach(Arr.chunksOf(rows, rowsPerInsert), (chunk) => insertRows(chunk, connect), {
        discard: true
      })
    const sentAt = performance.now()
    const encoded = Result.try(() =>
      rows.map(({ cannotChangeInbox, writeIndexMarks, owner: { session, token }, seq, tickJson, time }) => {
        return [
          session,
          seq,
          Math.trunc(time),
          encryption.encode(tickJson, tickRowIdentity(session, seq)),
          token,
          Number(cannotChangeInbox),
          writeIndexMarks
        ]
      })
    )
    if (Result.isFailure(encoded)) return Effect.fail(toLogError(encoded.failure))
    const [insert, values] = buildTickInsert(encoded.success)
    return Effect.scoped(
      Effect.flatMap(connect, (connection) => {
        const storeAndFindReplacedOwners = () =>
          Effect.map(connection.execute(`${insert} RETURNING session, owner`, values, undefined), (storedRows) => {
            const confirmedOwners = new Set(storedRows.map(({ owner, session }) => `${owner} ${session}`))
            for (const { owner } of rows) {
              owner.isReplaced = !confirmedOwners.has(`${owner.token} ${owner.session}`)
              owner.tokenCheckedAt = sentAt
            }
          })
        // If the driver gives no usable count of rows, only `RETURNING` shows what was stored.
        if (rowCountField === undefined) return storeAndFindReplacedOwners()
        return Effect.flatMap(connection.executeRaw(insert, values), (result) => {
          // Fewer rows were stored than sent, so an owner was replaced. Store them again with `RETURNING` to learn
          // which one.
          if (Number(Object(result)[rowCountField]) !== rows.length) return storeAndFindReplacedOwners()
          for (const { owner } of rows) owner.tokenCheckedAt = sentAt
          return Effect.void
        })
      })
    )
  }

  return storeTicks
}
