/**
 * The indexes that find the latest sessions, and the held ones. Earlier releases keep them current without knowing them.
 */
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import { isDenied, toLogError } from "./failure.ts"
import { lockTables, prepare, type SideTables } from "./sideTables.ts"

const migrations = {
  // writers wait meanwhile, so the operator of a large log may have built them with CONCURRENTLY
  "0001_listing": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* lockTables("toolscope_ticks, toolscope_mail", "SHARE")
    yield* sql`CREATE INDEX IF NOT EXISTS toolscope_ticks_by_time ON toolscope_ticks (time)`
    yield* sql`CREATE INDEX IF NOT EXISTS toolscope_mail_holds ON toolscope_mail (question, session) WHERE question = 'toolscope hold'`
  })
}

const listingTables: SideTables = {
  table: "toolscope_listing_migrations",
  migrations,
  without: "a list of sessions reads all of them"
}

/** Another role may have built the indexes, while ours has rights only to the earlier tables. */
export const prepareListing = (isReadOnly: boolean): ReturnType<typeof prepare> =>
  Effect.catchIf(prepare(listingTables, isReadOnly), isDenied, (error) =>
    Effect.as(Effect.logWarning(`toolscope: ${listingTables.without}, because ${toLogError(error).message}`), false)
  )
