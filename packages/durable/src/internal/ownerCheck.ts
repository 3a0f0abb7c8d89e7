/** Asks the database whether a session still belongs to the owner with a token. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { makeBatcher } from "./batcher.ts"
import { retryTransient } from "./failure.ts"
import { isPostgres } from "./ids.ts"

export type OwnerCheck = (session: string, token: number) => Effect.Effect<boolean, SqlError>

/**
 * When a large group of jobs continues, most of their last checks have expired. On a server, they share one statement.
 * Otherwise the checks would wait for each other's connections, and expire again meanwhile.
 */
export const makeOwnerCheck = (sql: SqlClient): OwnerCheck => {
  const checkOne: OwnerCheck = (session, token) =>
    Effect.map(
      retryTransient(sql`SELECT 1 FROM toolscope_sessions WHERE id = ${session} AND owner = ${token}`),
      Arr.isReadonlyArrayNonEmpty
    )
  if (!isPostgres(sql)) return checkOne
  const readTokens = makeBatcher((sessions: ReadonlyArray<string>) =>
    Effect.map(
      // OFFSET keeps the planner to one lookup for each session, however small the table was when it made its plan
      sql<{ readonly id: string; readonly owner: number }>`SELECT id, owner
        FROM json_array_elements_text(CAST(CAST(${JSON.stringify(sessions)} AS text) AS json)) AS names,
        LATERAL (SELECT id, owner FROM toolscope_sessions WHERE id = names.value OFFSET 0) AS found`,
      (rows) => new Map(rows.map(({ id, owner }) => [id, owner]))
    )
  )
  return (session, token) =>
    // PostgreSQL refuses JSON with half of a surrogate pair, which the id of an old session may have
    session.isWellFormed()
      ? Effect.map(retryTransient(readTokens(session)), (tokens) => tokens.get(session) === token)
      : checkOne(session, token)
}
