/**
 * The indexes that find the latest sessions, and the held ones. Earlier releases keep them current without knowing them.
 */
import { logWarning } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import { isPermissionDenied, toLogError } from "./failure.ts"
import { lockTables, prepareTables, type SideTables } from "./sideTables.ts"

const migrations = {
  // Writers wait while these indexes are built. So the operator of a large log may have built them beforehand, with
  // `CONCURRENTLY`.
  "0001_listing": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* lockTables("toolscope_ticks, toolscope_mail", "SHARE")
    yield* sql`CREATE INDEX IF NOT EXISTS toolscope_ticks_by_time ON toolscope_ticks (time)`
    yield* sql`CREATE INDEX IF NOT EXISTS toolscope_mail_holds ON toolscope_mail (question, session) WHERE question = 'toolscope hold'`
  })
}

const listingTables: SideTables = {
  migrationsTable: "toolscope_listing_migrations",
  migrations,
  warningIfMissing: "a list of sessions reads all of them"
}

/**
 * Returns whether the log has these indexes. A denied permission only gives a warning: another role may have built
 * them, while ours has rights only to the earlier tables.
 */
export const prepareListing = (isReadOnly: boolean): ReturnType<typeof prepareTables> =>
  Effect.catchIf(prepareTables(listingTables, isReadOnly), isPermissionDenied, (error) =>
    Effect.as(logWarning(`toolscope: ${listingTables.warningIfMissing}, because ${toLogError(error).message}`), false)
  )
