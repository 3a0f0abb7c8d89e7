/**
 * The table with the work of chat services, and the columns that keep earlier releases from a newer session.
 *
 * Releases up to 0.4 know no formats, and one that is already running has passed every check of its start. So whoever
 * opens a session repeats its new token in `format_owner`, and a trigger refuses a takeover that does not.
 */
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import { createTriggers, lockTables, type SideTables } from "./sideTables.ts"

const newerFormatMessage = "a newer version of Toolscope has written this session, and continues it: update Toolscope"

const migrations = {
  "0001_work": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* lockTables("toolscope_sessions")
    yield* sql`ALTER TABLE toolscope_sessions ADD COLUMN format integer`
    yield* sql`ALTER TABLE toolscope_sessions ADD COLUMN format_owner integer`
    // while the row has a holder, `due` is the end of its lease
    yield* sql`CREATE TABLE toolscope_work (session text NOT NULL, service text NOT NULL, holder text, due bigint NOT NULL, warned integer NOT NULL, wanted bigint NOT NULL, served bigint NOT NULL, crashes integer NOT NULL, failures integer NOT NULL, PRIMARY KEY (session, service))`
    yield* createTriggers({
      toolscope_work_format: [
        "UPDATE OF owner ON toolscope_sessions",
        // Exempt the pid 0: an operator's hold also raises the token, but gives the session to nobody.
        "NEW.format_owner <> NEW.owner AND NEW.pid <> 0",
        sql.onDialectOrElse({
          pg: () => `RAISE EXCEPTION '${newerFormatMessage}';`,
          orElse: () => `SELECT RAISE(ABORT, '${newerFormatMessage}');`
        })
      ],
      toolscope_work_deletion: [
        "DELETE ON toolscope_sessions",
        "true",
        "DELETE FROM toolscope_work WHERE session = OLD.id;"
      ]
    })
  })
}

export const workTables: SideTables = {
  migrationsTable: "toolscope_work_migrations",
  migrations,
  warningIfMissing: "chats keep their work in mailboxes, and release 0.4 must not share this log"
}
