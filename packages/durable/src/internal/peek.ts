/**
 * Asks which of many mailbox entries exist, so that one query serves all clients that wait for a chat.
 */
import type { Peek } from "@toolscope/core/internal/shared/store"
import type { MailName } from "@toolscope/core/internal/shared/chats"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { retryTransient, toLogError } from "./failure.ts"

/** Keeps a statement far below the limits of both databases. */
const namesPerQuery = 5_000

/** Selects the entries with these names, or whole mailboxes. All names are one parameter, so that the database prepares one statement. */
export const selectMailByNames = <A extends object>(
  sql: SqlClient,
  columns: string,
  names: ReadonlyArray<MailName> | ReadonlyArray<readonly [session: string]>
): Effect.Effect<ReadonlyArray<A>, SqlError> => {
  const namesJson = JSON.stringify(names)
  const wantsWholeMailboxes = names[0]?.length === 1
  const entryCondition = wantsWholeMailboxes ? sql`body IS NOT NULL` : sql`question = names.value ->> 1`
  const matches = sql`session = names.value ->> 0 AND ${entryCondition}`
  const rows = sql.onDialectOrElse({
    // OFFSET keeps the planner to one lookup for each name, however small the table was when it made its plan
    pg: () => sql`json_array_elements(CAST(CAST(${namesJson} AS text) AS json)) AS names,
      LATERAL (SELECT * FROM toolscope_mail WHERE ${matches} OFFSET 0) AS found`,
    orElse: () => sql`json_each(${namesJson}) AS names CROSS JOIN toolscope_mail WHERE ${matches}`
  })
  return retryTransient(sql<A>`SELECT ${sql.literal(columns)} FROM ${rows}`)
}

export const makePeek = (sql: SqlClient): Peek => {
  const selectExisting = (names: ReadonlyArray<MailName>) =>
    selectMailByNames<{ readonly session: string; readonly question: string }>(sql, "session, question", names)
  return (names) =>
    Effect.forEach(Arr.chunksOf(names, namesPerQuery), selectExisting).pipe(
      Effect.mapBoth({
        onFailure: toLogError,
        onSuccess: (rows) => rows.flat().map(({ question, session }) => [session, question] as const)
      }),
      Effect.withTracerEnabled(false)
    )
}
