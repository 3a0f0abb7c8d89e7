/**
 * Keeps release 0.7 from hiding the entries for review. It indexes a session without them, and takes the session's mark.
 *
 * The index of writes names the sessions that may have such entries. We store a **stamp** among their rows, with their last
 * tick. Release 0.7 deletes the stamp with the other rows, or stores a later tick, and so we know what to index again.
 */
import { never, reviewHash } from "@toolscope/core/internal/shared/inbox"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Fragment } from "effect/sql/Statement"

const mayNeedReview = (sql: SqlClient): Fragment => sql`w.state = 'troubled' AND w.hash = ${reviewHash}`

const lastTick = (sql: SqlClient): Fragment => sql`(SELECT MAX(seq) FROM toolscope_ticks t WHERE t.session = w.session)`

/** Selects the sessions that lack a current stamp. */
export const unstamped = (sql: SqlClient): Fragment => sql`
  SELECT w.session FROM toolscope_writes w WHERE ${mayNeedReview(sql)}
  AND COALESCE((SELECT i.at FROM toolscope_inbox i WHERE i.session = w.session AND i.id = 'stamp'), -1) < ${lastTick(sql)}`

/** The tick for the stamp of a session, or null if it needs none. Joining two columns makes SQLite search by session, and not by state. */
export const tickToStamp = (sql: SqlClient, session: Fragment): Fragment => sql`
  (SELECT ${lastTick(sql)} FROM toolscope_writes w WHERE w.session = ${session} AND w.hash || w.state = ${`${reviewHash}troubled`} LIMIT 1)`

/** No search asks for its state or its id. */
export const stampOf = (session: string, tick: number): Record<string, string | number | null> => ({
  session,
  id: "stamp",
  kind: "",
  state: "stamp",
  at: tick,
  person_at: never,
  expires_at: never,
  due: null,
  keeper: "",
  body: ""
})
