/**
 * Asks which of many mailbox entries exist, so that one query serves all clients that wait for a chat.
 */
import type { Peek } from "@toolscope/core/internal/shared/chats"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import { persist, toLogError } from "./failure.ts"

/** Keeps a statement far below the limits of both databases. */
const namesPerQuery = 5_000

export const makePeek = (sql: SqlClient): Peek => {
  // one parameter for all names, so that the database prepares one statement
  const tableOf = sql.onDialectOrElse({
    pg: () => (json: string) => sql`json_array_elements(CAST(CAST(${json} AS text) AS json))`,
    orElse: () => (json: string) => sql`json_each(${json})`
  })
  const found = (json: string) =>
    persist(sql<{ readonly session: string; readonly question: string }>`
      SELECT session, question FROM ${tableOf(json)} AS names CROSS JOIN toolscope_mail
      WHERE session = names.value ->> 0 AND question = names.value ->> 1`)
  return (names) =>
    Effect.forEach(Arr.chunksOf(names, namesPerQuery), (some) => found(JSON.stringify(some))).pipe(
      Effect.mapBoth({
        onFailure: toLogError,
        onSuccess: (rows) => rows.flat().map(({ question, session }) => [session, question] as const)
      }),
      Effect.withTracerEnabled(false)
    )
}
