/**
 * Creates tables beside those of the log. They have migrations of their own, so earlier releases can still open it.
 */
import { LogError, NewerSchema } from "@toolscope/core/Log"
import { logWarning } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Migrator from "effect/sql/Migrator"
import * as SqlClient from "effect/sql/SqlClient"
import {
  isLockTimeout,
  isReadOnlyRefusal,
  isTransient,
  retryTransient,
  toLogError,
  retryOnConflict
} from "./failure.ts"
import { isPostgres } from "./ids.ts"
import { withLongTimeLimit } from "./timeLimit.ts"

export type Triggers = Readonly<Record<string, readonly [event: string, condition: string, statements: string]>>

export const createTriggers = Effect.fnUntraced(function* (triggers: Triggers) {
  const sql = yield* SqlClient.SqlClient
  for (const [name, [event, condition, statements]] of Object.entries(triggers)) {
    const createTrigger = `CREATE TRIGGER ${name} AFTER ${event} FOR EACH ROW WHEN (${condition})`
    const definitions = sql.onDialectOrElse({
      pg: () => [
        `CREATE OR REPLACE FUNCTION ${name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${statements} RETURN NULL; END $$`,
        `${createTrigger} EXECUTE FUNCTION ${name}()`
      ],
      orElse: () => [`${createTrigger} BEGIN ${statements} END`]
    })
    for (const definition of definitions) yield* sql.unsafe(definition)
  }
})

/** Returns 0 if the table of migrations is missing. */
export const latestMigration = Effect.fnUntraced(function* (table: string) {
  const sql = yield* SqlClient.SqlClient
  const tables = yield* sql.onDialectOrElse({
    pg: () => sql`SELECT 1 WHERE to_regclass(CAST(${table} AS text)) IS NOT NULL`,
    orElse: () => sql`SELECT 1 FROM sqlite_master WHERE name = ${table}`
  })
  if (tables.length === 0) return 0
  const [latest] = yield* sql<{ readonly id: number | null }>`SELECT MAX(migration_id) AS id FROM ${sql(table)}`
  return latest?.id ?? 0
})

/**
 * Locks tables for a migration. Name them in the order in which a writer locks them, so that it cannot deadlock with us.
 * Every running process queues behind a waiting lock, so we give up soon.
 */
export const lockTables = Effect.fnUntraced(function* (
  tables: string,
  mode: "ACCESS EXCLUSIVE" | "SHARE" = "ACCESS EXCLUSIVE"
) {
  const sql = yield* SqlClient.SqlClient
  if (!isPostgres(sql)) return
  yield* sql`SET LOCAL lock_timeout = '500ms'`
  yield* sql.unsafe(`LOCK TABLE ${tables} IN ${mode} MODE`)
})

/** If the migration times out on a lock, warns once and retries until the lock is free. */
const retryWhileLocked = <A, E, R>(migrate: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchIf(migrate, isLockTimeout, () =>
    Effect.andThen(
      logWarning("toolscope: the log needs new tables, and waits until a backup or another long transaction has ended"),
      Effect.retry(migrate, { while: isLockTimeout, schedule: Schedule.spaced("3 seconds") })
    )
  )

export interface SideTables {
  readonly migrationsTable: string
  readonly migrations: Parameters<typeof Migrator.fromRecord>[0]
  /** Begins the warning of a log that lacks them. */
  readonly warningIfMissing: string
}

/**
 * Creates the tables if they are missing, and returns whether the log has them. A log that is full, or that we may not
 * change, still opens.
 */
export const prepareTables = Effect.fnUntraced(function* (
  { migrations, migrationsTable, warningIfMissing }: SideTables,
  isReadOnly: boolean
) {
  const supportedVersion = Object.keys(migrations).length
  const storedVersion = yield* retryTransient(latestMigration(migrationsTable))
  if (storedVersion > supportedVersion)
    return yield* new LogError({ reason: new NewerSchema({ found: storedVersion, supported: supportedVersion }) })
  if (storedVersion === supportedVersion || isReadOnly) return storedVersion === supportedVersion
  const migrate = Effect.mapError(
    Migrator.make({})({ table: migrationsTable, loader: Migrator.fromRecord(migrations) }),
    (error) => (error._tag === "MigrationError" ? (error.cause ?? error) : error)
  )
  const migrated = yield* Effect.result(retryOnConflict(retryWhileLocked(withLongTimeLimit(migrate))))
  if (migrated._tag === "Success") return true
  const error = toLogError(migrated.failure)
  if (isTransient(migrated.failure) && !isReadOnlyRefusal(migrated.failure)) return yield* error
  yield* logWarning(`toolscope: ${warningIfMissing}, because ${error.message}`)
  return false
})
