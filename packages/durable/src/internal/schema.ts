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

/** Milliseconds after an upgrade in which processes of the earlier release may still run. */
const upgradeOverlapMillis = 86_400_000

export interface Upgrade {
  /** Keeps releases up to 0.4 from starting. Run it before a session is written, so that a mere reader locks nobody out. */
  readonly begin: Effect.Effect<void, SqlError>
  /** Whether so much time has passed since the upgrade that no process of the earlier release should still run. */
  readonly isOver: () => boolean
}

/**
 * Creates the tables if they are missing. We check that first, because a migration takes a lock, which would wait for a
 * running backup.
 */
export const migrate = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  const table = "toolscope_migrations"
  const storedVersion = yield* latestMigration(table)
  if (storedVersion > supportedVersion)
    return yield* new LogError({ reason: new NewerSchema({ found: storedVersion, supported: supportedVersion }) })
  if (storedVersion === 0)
    yield* withLongTimeLimit(Migrator.make({})({ table, loader: Migrator.fromRecord(migrations) }))
  // In a log that was upgraded from an earlier release, the name of migration 2 ends with the time of the upgrade.
  const [formatsMigration] = yield* sql<{
    readonly name: string
  }>`SELECT name FROM toolscope_migrations WHERE migration_id = 2`
  let upgradedAt = formatsMigration && Number(formatsMigration.name.split(" ")[1] ?? 0)
  const begin = Effect.suspend(() => {
    if (upgradedAt !== undefined) return Effect.void
    const now = Date.now()
    const recordUpgrade = sql`INSERT INTO toolscope_migrations (migration_id, name) VALUES (2, ${`formats ${now}`}) ON CONFLICT DO NOTHING`
    return Effect.map(retryTransient(recordUpgrade), () => void (upgradedAt = now))
  })
  return {
    begin,
    isOver: () => upgradedAt !== undefined && Date.now() > upgradedAt + upgradeOverlapMillis
  } satisfies Upgrade
})
