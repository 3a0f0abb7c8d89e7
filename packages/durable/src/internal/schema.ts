/**
 * The tables of a log. Each change of them is a further migration; a released migration never changes. A change of the ticks that older versions
 * would misread is a migration, too: then they refuse the log with `NewerSchema`.
 */
import { LogError, NewerSchema } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Migrator from "effect/sql/Migrator"
import * as SqlClient from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { persist } from "./failure.ts"
import { latestMigration } from "./sideTables.ts"
import { unhurried } from "./timeLimit.ts"

const migrations = {
  "0001_log": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* sql`CREATE TABLE toolscope_sessions (id text PRIMARY KEY, owner integer NOT NULL, host text NOT NULL, pid integer NOT NULL)`
    yield* sql`CREATE TABLE toolscope_ticks (session text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, body text NOT NULL, owner integer NOT NULL, PRIMARY KEY (session, seq))`
    yield* sql`CREATE TABLE toolscope_mail (session text NOT NULL, question text NOT NULL, asked bigint NOT NULL, body text, PRIMARY KEY (session, question, asked))`
  }),
  // sessions of format 2
  "0002_formats": Effect.void
}

const supported = Object.keys(migrations).length

/** Milliseconds after an upgrade in which processes of the earlier release may still run. */
const overlap = 86_400_000

export interface Upgrade {
  /** Keeps releases up to 0.4 from starting. Run it before a session is written, so that a mere reader locks nobody out. */
  readonly begin: Effect.Effect<void, SqlError>
  readonly isOver: () => boolean
}

/** Creates the tables. That takes a lock, which would wait for a backup, so we first look whether they are missing. */
export const migrate = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const table = "toolscope_migrations"
  const found = yield* latestMigration(table)
  if (found > supported) return yield* new LogError({ reason: new NewerSchema({ found, supported }) })
  if (found === 0) yield* unhurried(Migrator.make({})({ table, loader: Migrator.fromRecord(migrations) }))
  // in a log of an earlier release, the name of the migration ends with the time of the upgrade
  const [stored] = yield* sql<{ readonly name: string }>`SELECT name FROM toolscope_migrations WHERE migration_id = 2`
  let began = stored && Number(stored.name.split(" ")[1] ?? 0)
  const begin = Effect.suspend(() => {
    if (began !== undefined) return Effect.void
    const now = Date.now()
    const mark = sql`INSERT INTO toolscope_migrations (migration_id, name) VALUES (2, ${`formats ${now}`}) ON CONFLICT DO NOTHING`
    return Effect.map(persist(mark), () => void (began = now))
  })
  return { begin, isOver: () => began !== undefined && Date.now() > began + overlap } satisfies Upgrade
})
