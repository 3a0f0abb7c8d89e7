/**
 * The tables of the index of writes. A trigger applies the marks of a tick in the statement that stores it, so a write
 * is in the index before it acts, and costs no further commit.
 */
import { inboxMailboxSuffix } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import { createTriggers, lockTables, type SideTables } from "./sideTables.ts"

/**
 * The body of the trigger. `marksTable` is an SQL expression with one row for each mark of the new tick. Heartbeats, in
 * the column `alive`, follow the clock of the database, on which all processes agree.
 */
const applyMarksSql = (marksTable: string, now: string): string => {
  const isTargetOfMark = (field: string, op: string) =>
    `session = NEW.session AND ${field === "call" ? "id" : field} IN (SELECT value->>'${field}' FROM ${marksTable} WHERE value->>'op' = '${op}')`
  return `
    INSERT INTO toolscope_writes (session, id, hash, change, state, seq, time, alive)
    SELECT NEW.session, value->>'call', value->>'hash', value->>'change', 'running', NEW.seq, NEW.time, ${now}
    FROM ${marksTable} WHERE value->>'op' = 'start'
    ON CONFLICT (session, id, hash) DO UPDATE SET state = 'running', seq = excluded.seq, time = excluded.time, alive = excluded.alive;
    DELETE FROM toolscope_writes WHERE ${isTargetOfMark("call", "forget")};
    UPDATE toolscope_writes SET state = 'done', seq = NEW.seq, time = NEW.time WHERE ${isTargetOfMark("call", "done")};
    UPDATE toolscope_writes SET state = 'troubled', seq = NEW.seq, time = NEW.time WHERE ${isTargetOfMark("call", "troubled")};
    UPDATE toolscope_writes SET state = 'troubled', seq = NEW.seq WHERE ${isTargetOfMark("change", "undo")};
    UPDATE toolscope_inbox_sessions SET changed = changed + 1 WHERE session = NEW.session
    AND EXISTS (SELECT 1 FROM toolscope_mail WHERE session = NEW.session || '${inboxMailboxSuffix}' AND question LIKE 'cutOff %');`
}

/** Seconds since 1970. */
export const nowSecondsSql = (sql: SqlClient.SqlClient): string =>
  sql.onDialectOrElse({
    pg: () => "CAST(extract(epoch FROM clock_timestamp()) AS bigint)",
    orElse: () => "unixepoch()"
  })

const migrations = {
  "0001_writes": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* lockTables("toolscope_ticks, toolscope_sessions")
    yield* sql`ALTER TABLE toolscope_ticks ADD COLUMN marks text`
    yield* sql`CREATE TABLE toolscope_writes (session text NOT NULL, id text NOT NULL, hash text NOT NULL, change text, state text NOT NULL, seq integer NOT NULL, time bigint NOT NULL, alive bigint NOT NULL, PRIMARY KEY (session, id, hash))`
    yield* sql`CREATE INDEX toolscope_writes_by_state ON toolscope_writes (state, hash, time)`
    yield* sql`CREATE INDEX toolscope_writes_by_change ON toolscope_writes (session, change) WHERE change IS NOT NULL`
    yield* sql`CREATE TABLE toolscope_secrets (id integer PRIMARY KEY, body text NOT NULL)`
    const marksTable = sql.onDialectOrElse({
      pg: () => "json_array_elements(CAST(NEW.marks AS json))",
      orElse: () => "json_each(NEW.marks)"
    })
    yield* createTriggers({
      toolscope_writes_tick: [
        "INSERT ON toolscope_ticks",
        "NEW.marks IS NOT NULL",
        applyMarksSql(marksTable, nowSecondsSql(sql))
      ],
      toolscope_writes_deletion: [
        "DELETE ON toolscope_sessions",
        "true",
        "DELETE FROM toolscope_writes WHERE session = OLD.id;"
      ]
    })
  })
}

export const writeTables: SideTables = {
  migrationsTable: "toolscope_writes_migrations",
  migrations,
  warningIfMissing: "repeats are held only within one session"
}
