/**
 * Replaces the function behind the trigger of `writeSchema.ts` on PostgreSQL. It stores the same rows, and has a table
 * of migrations of its own, so earlier releases can still share the log.
 *
 * - **A mark costs one statement.** The first function runs six for each tick.
 * - **Always by index.** The index of writes is empty whenever the log is idle. A plan from that time would scan it in a burst.
 */
import { inboxMailboxSuffix } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import { isPermissionDenied } from "./failure.ts"
import { prepareTables, type SideTables } from "./sideTables.ts"
import { nowSecondsSql } from "./writeSchema.ts"

/** Applies the kinds of marks in the same order as the first function. */
const applyMarksFunction = (now: string): string => `
  CREATE OR REPLACE FUNCTION toolscope_writes_tick() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off AS $$
  DECLARE marks jsonb := CAST(NEW.marks AS jsonb); op text; mark jsonb;
  BEGIN
    FOREACH op IN ARRAY ARRAY['start', 'forget', 'done', 'troubled', 'undo'] LOOP
      FOR i IN 0 .. jsonb_array_length(marks) - 1 LOOP
        mark := marks -> i;
        CONTINUE WHEN mark ->> 'op' IS DISTINCT FROM op;
        IF op = 'start' THEN
          INSERT INTO toolscope_writes (session, id, hash, change, state, seq, time, alive)
          VALUES (NEW.session, mark ->> 'call', mark ->> 'hash', mark ->> 'change', 'running', NEW.seq, NEW.time, ${now})
          ON CONFLICT (session, id, hash) DO UPDATE SET state = 'running', seq = excluded.seq, time = excluded.time, alive = excluded.alive;
        ELSIF op = 'forget' THEN
          DELETE FROM toolscope_writes WHERE session = NEW.session AND id = mark ->> 'call';
        ELSIF op = 'undo' THEN
          UPDATE toolscope_writes SET state = 'troubled', seq = NEW.seq WHERE session = NEW.session AND change = mark ->> 'change';
        ELSE
          UPDATE toolscope_writes SET state = op, seq = NEW.seq, time = NEW.time WHERE session = NEW.session AND id = mark ->> 'call';
        END IF;
      END LOOP;
    END LOOP;
    IF EXISTS (SELECT 1 FROM toolscope_mail WHERE session = NEW.session || '${inboxMailboxSuffix}' AND question LIKE 'cutOff %') THEN
      UPDATE toolscope_inbox_sessions SET changed = changed + 1 WHERE session = NEW.session;
    END IF;
    RETURN NULL;
  END $$`

const migrations = {
  "0001_marks": SqlClient.SqlClient.use((sql) => Effect.asVoid(sql.unsafe(applyMarksFunction(nowSecondsSql(sql)))))
}

const marksTables: SideTables = {
  migrationsTable: "toolscope_marks_migrations",
  migrations,
  warningIfMissing: "a write costs the database more time"
}

/** Either function is correct. So a role that may not read the table of migrations, which another has made, needs no warning. */
export const prepareMarks: ReturnType<typeof prepareTables> = Effect.catchIf(
  prepareTables(marksTables, false),
  isPermissionDenied,
  () => Effect.succeed(false)
)
