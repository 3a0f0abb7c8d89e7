/**
 * The tables of a log. Each change of them is a further migration; a released migration never changes. A change of the ticks that older versions
 * would misread is a migration, too: then they refuse the log with `NewerSchema`.
 */
import { LogError, NewerSchema } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Migrator from "effect/sql/Migrator"
import * as SqlClient from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { retryTransient } from "./failure.ts"
import { latestMigration } from "./sideTables.ts"
import { withLongTimeLimit } from "./timeLimit.ts"

const migrations = {
  "0001_log": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* sql`CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL)`
    yield* sql`CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, PRIMARY KEY (session, seq))`
    yield* sql`CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked))`
  }),
  // Changes no table. Its presence says that sessions may have format 2, which releases up to 0.4 cannot read.
  "0002_formats": Effect.void
}

const supportedVersion = Object.keys(migrations).length

/**
 * Creates the tables if they are missing. We check that first, because a migration takes a lock, which would wait for a
 * running backup. Returns the effect that records migration 2 in an older log. Run it before a session is written, so
 * that a mere reader changes nothing.
 */
export const migrate = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const table = "toolscope_migrations"
  const storedVersion = yield* latestMigration(table)
  if (storedVersion > supportedVersion)
    return yield* new LogError({ reason: new NewerSchema({ found: storedVersion, supported: supportedVersion }) })
  if (storedVersion === 0)
    yield* withLongTimeLimit(Migrator.make({})({ table, loader: Migrator.fromRecord(migrations) }))
  let isCurrent = storedVersion !== 1
  const recordFormats = sql`INSERT INTO toolscope_migrations (migration_id, name) VALUES (2, 'formats') ON CONFLICT DO NOTHING`
  return Effect.suspend((): Effect.Effect<void, SqlError> =>
    isCurrent ? Effect.void : Effect.map(retryTransient(recordFormats), () => void (isCurrent = true))
  )
})
