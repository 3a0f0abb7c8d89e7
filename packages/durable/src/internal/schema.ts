/**
 * The tables of a log. Each change of them is a further migration; a released migration never changes. A change of the ticks that older versions
 * would misread is a migration, too: then they refuse the log with `NewerSchema`.
 */
import { LogError, NewerSchema } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Migrator from "effect/sql/Migrator"
import * as SqlClient from "effect/sql/SqlClient"
import { latestMigration } from "./sideTables.ts"

const migrations = {
  "0001_log": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* sql`CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL)`
    yield* sql`CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, PRIMARY KEY (session, seq))`
    yield* sql`CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked))`
  })
}

const supported = Object.keys(migrations).length

/** Brings the tables up to date. That takes a lock, which would wait for a backup, so we first look whether anything is missing. */
export const migrate = Effect.gen(function* () {
  const table = "toolscope_migrations"
  const found = yield* latestMigration(table)
  if (found > supported) return yield* new LogError({ reason: new NewerSchema({ found, supported }) })
  if (found < supported) yield* Migrator.make({})({ table, loader: Migrator.fromRecord(migrations) })
})
