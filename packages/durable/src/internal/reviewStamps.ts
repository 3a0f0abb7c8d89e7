/**
 * Finds the sessions whose stored index may lack entries for review, although it counts as current.
 *
 * The index of writes names the sessions that may have such entries. We store a **stamp** among their rows, with their last
 * tick and a version. A session whose stamp is missing, of another version or older than its last tick is indexed again.
 *
 * A stored write with `once` may have left no such name. So each session that may have one is a **suspect** until we have indexed it.
 */
import { claimsRowId, neverMillis, reviewHash } from "@toolscope/core/internal/shared/inbox"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Fragment } from "effect/sql/Statement"
import { runIdempotent } from "./failure.ts"

/** The column `kind` of a stamp. It is empty in version 1. */
const stampVersion = "2"

const suspectRowId = "suspect"

const mayNeedReview = (sql: SqlClient): Fragment => sql`w.state = 'troubled' AND w.hash = ${reviewHash}`

const selectLastTick = (sql: SqlClient): Fragment =>
  sql`(SELECT MAX(seq) FROM toolscope_ticks t WHERE t.session = w.session)`

/** Selects the sessions that lack a current stamp. */
export const selectUnstampedSessions = (sql: SqlClient): Fragment => sql`
  SELECT w.session FROM toolscope_writes w WHERE ${mayNeedReview(sql)}
  AND COALESCE((SELECT i.at FROM toolscope_inbox i WHERE i.session = w.session AND i.id = 'stamp' AND i.kind = ${stampVersion}), -1) < ${selectLastTick(sql)}`

/** The tick for the stamp of a session, or null if it needs none. Joining two columns makes SQLite search by session, and not by state. */
export const selectTickToStamp = (sql: SqlClient, session: Fragment): Fragment => sql`
  (SELECT ${selectLastTick(sql)} FROM toolscope_writes w WHERE w.session = ${session} AND w.hash || w.state = ${`${reviewHash}troubled`} LIMIT 1)`

/** A stamp as a row of `toolscope_inbox`. No search asks for its state or its id, so it never shows as an entry. */
export const makeStampRow = (session: string, tick: number): Record<string, string | number | null> => ({
  session,
  id: "stamp",
  kind: stampVersion,
  state: "stamp",
  at: tick,
  person_at: neverMillis,
  expires_at: neverMillis,
  due: null,
  keeper: "",
  body: ""
})

/**
 * Adds a row to the index of writes for each suspect, once for each log that has any. A stamp without a session records
 * that this is done.
 */
export const markSuspects = Effect.fnUntraced(function* (sql: SqlClient): Effect.fn.Return<void, LogError> {
  const marked = yield* runIdempotent(sql`
    INSERT INTO toolscope_writes (session, id, hash, state, seq, time, alive)
    SELECT w.session, ${suspectRowId}, ${reviewHash}, 'troubled', w.seq, w.time, w.alive
    FROM toolscope_inbox_sessions s JOIN toolscope_writes w ON w.session = s.session AND w.id = ${claimsRowId}
    WHERE NOT EXISTS (SELECT 1 FROM toolscope_inbox WHERE session = '' AND id = 'suspects')
    ON CONFLICT DO NOTHING RETURNING session`)
  if (marked.length === 0) return
  const doneRow = { ...makeStampRow("", 0), id: "suspects" }
  yield* runIdempotent(sql`INSERT INTO toolscope_inbox ${sql.insert(doneRow)} ON CONFLICT DO NOTHING`)
})

/** Call this for a suspect that has no duplicate write to review. It then needs no more stamps. */
export const clearSuspect = (sql: SqlClient, session: string): Effect.Effect<unknown, LogError> =>
  runIdempotent(sql`DELETE FROM toolscope_writes WHERE session = ${session} AND id = ${suspectRowId}`)
