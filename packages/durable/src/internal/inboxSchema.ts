/**
 * The tables of the inbox. They are only a cache, so they have migrations of their own, and earlier releases can still
 * share the log.
 *
 * - **Marked with the change.** A trigger marks a session in the statement that stores a tick, a reply or a record. So
 *   no kill separates the two, whichever release has written.
 * - **Quiet ticks cost nothing.** This release sets `quiet` on the ticks that cannot concern the inbox.
 */
import { inboxMailboxSuffix } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import { createTriggers, lockTables, type SideTables, type Triggers } from "./sideTables.ts"

/** The statement that marks a session as changed, so that its rows in the index are derived again. */
const markSessionChanged = (session: string): string => `
  INSERT INTO toolscope_inbox_sessions (session, changed, indexed) VALUES (${session}, 1, 0)
  ON CONFLICT (session) DO UPDATE SET changed = toolscope_inbox_sessions.changed + 1;`

/**
 * Whether a row of a mailbox answers a question. The id of a question has a `?`, unless it was replaced by a digest for
 * PostgreSQL.
 */
const isReply = (row: string): string => `(${row}.question LIKE '%?%' OR ${row}.question LIKE 'sha256:%')`

const triggers: Triggers = {
  toolscope_inbox_tick: ["INSERT ON toolscope_ticks", "NEW.quiet IS NULL", markSessionChanged("NEW.session")],
  toolscope_inbox_reply: ["INSERT ON toolscope_mail", isReply("NEW"), markSessionChanged("NEW.session")],
  toolscope_inbox_record: [
    "INSERT ON toolscope_mail",
    `NEW.session LIKE '%${inboxMailboxSuffix}'`,
    markSessionChanged(`substr(NEW.session, 1, length(NEW.session) - ${inboxMailboxSuffix.length})`)
  ],
  // A session deletes a reply that it refuses, which opens the question again.
  toolscope_inbox_refusal: [
    "DELETE ON toolscope_mail",
    isReply("OLD"),
    "UPDATE toolscope_inbox_sessions SET changed = changed + 1 WHERE session = OLD.session;"
  ],
  // Delete the mark first: that waits for any process that is storing the session's entries.
  toolscope_inbox_deletion: [
    "DELETE ON toolscope_sessions",
    "true",
    `DELETE FROM toolscope_inbox_sessions WHERE session = OLD.id;
     DELETE FROM toolscope_inbox WHERE session = OLD.id;
     DELETE FROM toolscope_mail WHERE session = OLD.id || '${inboxMailboxSuffix}';`
  ]
}

const migrations = {
  "0001_inbox": Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* lockTables("toolscope_ticks, toolscope_sessions, toolscope_mail")
    yield* sql`ALTER TABLE toolscope_ticks ADD COLUMN quiet integer`
    yield* sql`CREATE TABLE toolscope_inbox (session text NOT NULL, id text NOT NULL, kind text NOT NULL, state text NOT NULL, at bigint NOT NULL, person_at bigint NOT NULL, expires_at bigint NOT NULL, due bigint, keeper text NOT NULL, body text NOT NULL, PRIMARY KEY (session, id))`
    yield* sql`CREATE INDEX toolscope_inbox_by_time ON toolscope_inbox (state, at, id)`
    yield* sql`CREATE INDEX toolscope_inbox_by_id ON toolscope_inbox (id)`
    yield* sql`CREATE INDEX toolscope_inbox_due ON toolscope_inbox (keeper, due) WHERE due IS NOT NULL`
    yield* sql`CREATE TABLE toolscope_inbox_sessions (session text PRIMARY KEY, changed bigint NOT NULL, indexed bigint NOT NULL)`
    yield* sql`CREATE INDEX toolscope_inbox_stale ON toolscope_inbox_sessions (session) WHERE changed > indexed`
    // This table has one row while sessions from before this migration remain to be read. The row names the first of
    // them.
    yield* sql`CREATE TABLE toolscope_inbox_fill (session text NOT NULL)`
    yield* sql`INSERT INTO toolscope_inbox_fill SELECT id FROM toolscope_sessions ORDER BY id LIMIT 1`
    yield* createTriggers(triggers)
  })
}

/** The migration reads no session: `inboxIndex.ts` fills the tables later. Without them, the inbox reads every session. */
export const inboxTables: SideTables = {
  migrationsTable: "toolscope_inbox_migrations",
  migrations,
  warningIfMissing: "the inbox has no index"
}
