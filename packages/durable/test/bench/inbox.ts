/**
 * The cost of a page of the inbox among few sessions and among many. Each log has 100 sessions with a change in doubt, or
 * one in every 100 if that is more. The others have one call that succeeded.
 */
import { PgClient } from "@effect/sql-pg"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { Contract, Fanout, Inbox, Plan, Session } from "@toolscope/core"
import { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as SqlClient from "effect/sql/SqlClient"
import { join } from "node:path"
import type { Postgres } from "../postgres.ts"

/** Running 100,000 sessions would take minutes, so the database copies their rows from two that have run. */
const millisOfPage = Effect.fnUntraced(function* (sessions: number) {
  const sql = yield* SqlClient.SqlClient
  const log = yield* SqlLog.make()
  for (const [id, end] of [
    ["doubt", Effect.fail("lost")],
    ["fine", Effect.void]
  ] as const)
    yield* Effect.ignore(Session.run(Fanout.run(Plan.effect(end, Contract.irreversible)), { id, log }))
  const doubts = Math.max(100, sessions / 100)
  const numbers = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${sessions})`
  yield* sql.unsafe(
    `${numbers} INSERT INTO toolscope_sessions (id, owner, host, pid) SELECT 's' || n, 1, '', 0 FROM numbers`
  )
  yield* sql.unsafe(`${numbers} INSERT INTO toolscope_ticks (session, seq, time, body, owner, quiet)
    SELECT 's' || n, seq, time, body, 1, quiet
    FROM numbers JOIN toolscope_ticks ON session = CASE WHEN n <= ${doubts} THEN 'doubt' ELSE 'fine' END`)
  yield* Inbox.list(log)
  // a server does this by itself within a minute of so many writes
  yield* sql.onDialectOrElse({ pg: () => sql`VACUUM ANALYZE`, orElse: () => Effect.void })
  const times: Array<number> = []
  for (let round = -100; round < 101; round++) {
    const started = performance.now()
    const { items } = yield* Inbox.list(log)
    if (items.length !== 50) throw new Error(`a page has ${items.length} entries`)
    if (round >= 0) times.push(performance.now() - started)
  }
  return times.sort((a, b) => a - b)[50]!
})

export const inboxPages = async (folder: string, postgres: Postgres) => {
  const among = async (client: (sessions: number) => Layer.Layer<SqlClient.SqlClient, unknown>) => {
    const measure = (sessions: number) => Effect.runPromise(Effect.provide(millisOfPage(sessions), client(sessions)))
    return { few: await measure(100), many: await measure(100_000) }
  }
  return {
    sqlite: await among((sessions) => SqliteClient.layer({ filename: join(folder, `inbox-${sessions}.db`) })),
    postgres: await among(() => PgClient.layer({ url: Redacted.make(postgres.newDatabase()) }))
  }
}
