/**
 * The tables of a log. Each change of them is a further migration; a released migration never changes. A change of the ticks that older versions
 * would misread is a migration, too: then they refuse the log with `NewerSchema`.
 */
import { LogError, NewerSchema } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Migrator from "effect/sql/Migrator"
import * as SqlClient from "effect/sql/SqlClient"

const migrations = {
  "0001_log": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* sql`CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL)`
    yield* sql`CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, PRIMARY KEY (session, seq))`
    yield* sql`CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked))`
  })
}

const supported = Object.keys(migrations).length

const latest = Effect.flatMap(SqlClient.SqlClient, (sql) =>
  Effect.map(
    sql<{ readonly id: number | null }>`SELECT MAX(migration_id) AS id FROM toolscope_migrations`,
    ([row]) => row?.id ?? 0
  )
)

/**
 * Brings the tables up to date. Processes that do so at the same time wait for each other. That takes a lock, so a reader
 * first looks whether anything is missing.
 */
export const migrate = Effect.fnUntraced(function* (isReadOnly: boolean) {
  if (!isReadOnly || (yield* Effect.orElseSucceed(latest, () => 0)) < supported)
    yield* Migrator.make({})({ table: "toolscope_migrations", loader: Migrator.fromRecord(migrations) })
  const found = yield* latest
  if (found > supported) return yield* new LogError({ reason: new NewerSchema({ found, supported }) })
})
