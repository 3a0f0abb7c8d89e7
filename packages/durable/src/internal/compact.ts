/**
 * Gives the space of deleted sessions back to the disk, on SQLite.
 */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { whenFree } from "./failure.ts"

/**
 * While another connection is open, the old pages stay in the file and in its write-ahead log until a checkpoint. One that meets
 * a reader or a writer does what it can, and does not fail.
 */
export const compactFile = (sql: SqlClient): Effect.Effect<void, SqlError> =>
  Effect.asVoid(Effect.andThen(whenFree(sql`VACUUM`), whenFree(sql`PRAGMA wal_checkpoint(TRUNCATE)`)))
