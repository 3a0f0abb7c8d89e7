/**
 * Tells the runners of a PostgreSQL log at once that there is work, with `NOTIFY`. A notification only names ids, and
 * may get lost, so it saves the wait for a poll and never replaces one.
 */
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { Fragment } from "effect/sql/Statement"

/** A channel belongs to the whole database, which may have a log in each schema. So it is named after one of our tables. */
export const bellChannel = (sql: SqlClient): Fragment =>
  sql`'toolscope ' || CAST(to_regclass(CAST(${"toolscope_mail"} AS text)) AS oid)`

/** The payload that says that a job has a reply or a signal. */
export type MailNotice = readonly ["mail", serviceName: string, session: string]

export const ringForMail = (sql: SqlClient, serviceName: string, session: string): Effect.Effect<void> => {
  const notice: MailNotice = ["mail", serviceName, session]
  const ring = sql`SELECT 1 FROM pg_notify(${bellChannel(sql)}, ${JSON.stringify(notice)})`
  return Effect.ignore(Effect.withTracerEnabled(ring, false))
}
