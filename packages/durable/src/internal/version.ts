import type { ReadVersion } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import { runIdempotent } from "./failure.ts"

/** The triggers of the inbox count the changes of a session: see `inboxSchema.ts`. */
export const makeReadVersion =
  (sql: SqlClient): ReadVersion =>
  (session) =>
    Effect.map(
      runIdempotent(sql<Readonly<Record<"changes" | "owner" | "ticks", unknown>>>`SELECT owner,
        (SELECT MAX(seq) + 1 FROM toolscope_ticks WHERE session = ${session}) AS ticks,
        (SELECT changed FROM toolscope_inbox_sessions WHERE session = ${session}) AS changes
        FROM toolscope_sessions WHERE id = ${session}`),
      ([row]) => row && { owner: Number(row.owner), tickCount: Number(row.ticks), changeCount: Number(row.changes) }
    )
