/**
 * What `SqlLog.make` finds out about its database when the log opens, and passes to each part of the log.
 *
 * Only the tables for sessions, ticks and mail are sure to exist. A role that may not create tables, for example, can
 * still use a log of an earlier release. So each statement leaves out the columns that this database lacks.
 */
import { trackLogWait } from "@toolscope/core/internal/shared/chats"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import type { RowCodec } from "../Encryption.ts"
import { checkClient, withoutNameTransforms } from "./drivers.ts"
import { isPermissionDenied, retryTransient, toLogError } from "./failure.ts"
import { isPostgres } from "./ids.ts"
import { bypassQueryCache } from "./postgres.ts"
import { NamedSchema, qualifyWithSchema } from "./inSchema.ts"
import { withTimeLimits } from "./timeLimit.ts"
import { reserveDroppingReaders } from "./readers.ts"
import { prepareTables } from "./sideTables.ts"
import type { SqlWriteIndex } from "./writeIndex.ts"
import { writeTables } from "./writeSchema.ts"

export interface LogSetup {
  readonly sql: SqlClient.SqlClient
  readonly usesPostgres: boolean
  /** In a log without a key, this leaves each text as it is. */
  readonly encryption: RowCodec
  /** Whether the index of the inbox exists, and with it the column `quiet` of `toolscope_ticks`. */
  readonly hasInboxIndex: boolean
  /** Absent if the log is read-only, or lacks the tables for writes and the column `marks` of `toolscope_ticks`. */
  readonly writeIndex: SqlWriteIndex | undefined
  /**
   * Whether `toolscope_work` exists, which lists the chats that run or are due. Its migration also adds the columns for
   * a session's format to `toolscope_sessions`, so this tells whether the log stores formats.
   */
  readonly hasWorkTable: boolean
  /** Records, once, that the log may now have sessions which the earliest releases cannot read. */
  readonly recordUpgrade: Effect.Effect<void, SqlError>
  /** Wraps each operation that the log offers: see `makeAsLogOperation`. */
  readonly asLogOperation: <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<A, LogError>
}

/**
 * The returned function turns tracing off, and makes any failure a `LogError`. On PostgreSQL, it also records that the
 * fiber waits for the log. On SQLite, it runs `checkWal` before and after the operation. That fails if another process
 * has removed the write-ahead log, in which case a commit would seem to succeed, and be lost.
 */
export const makeAsLogOperation = (
  usesPostgres: boolean,
  checkWal: Effect.Effect<void, SqlError> | undefined
): LogSetup["asLogOperation"] => {
  const withWalCheck = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E | SqlError> =>
    checkWal === undefined ? effect : Effect.andThen(checkWal, Effect.tap(effect, checkWal))
  return <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, LogError> =>
    Effect.mapError(
      Effect.withTracerEnabled(usesPostgres ? trackLogWait(effect) : withWalCheck(effect), false),
      toLogError
    )
}

/** Whether the index of writes exists, and our database role may read it. A read-only role may lack that right. */
export const canReadWriteIndex = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const hasTables = yield* prepareTables(writeTables, /* isReadOnly */ true)
  if (hasTables) yield* retryTransient(sql`SELECT 1 FROM toolscope_writes LIMIT 0`)
  return hasTables
}).pipe(Effect.catchIf(isPermissionDenied, () => Effect.succeed(false)))

/**
 * Checks the application's client, and adapts it: time limits for PostgreSQL, and no transforms of names for SQLite.
 */
export const adaptClient = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const schema = yield* NamedSchema
  yield* checkClient(sql)
  // After a failover, a pooled connection may lead to a read-only server. `reserveDroppingReaders` reserves a connection
  // as usual, but drops it from the pool once it has refused a write.
  return isPostgres(sql)
    ? yield* withTimeLimits(sql, reserveDroppingReaders(sql), (text) =>
        bypassQueryCache(qualifyWithSchema(text, schema))
      )
    : withoutNameTransforms(sql)
})
