/**
 * A client that names the log's schema in every statement. A pooler in transaction mode keeps no `search_path`, and
 * setting one for each statement would take three more round trips. Values are parameters, so only our own text changes.
 */
import * as Effect from "effect/Effect"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import type { Compiler } from "effect/sql/Statement"

/** The place before the name of a table or function. Indexes and triggers belong to the schema of their table. */
const beforeName = /(?<=(?:\b(?:FROM|FUNCTION|INTO|JOIN|ON|TABLE|UPDATE)|,)\s+)(?="?toolscope_\w+\b(?!\.))/g

const qualifying = (connection: Connection, schema: string): Connection => {
  const qualify = (text: string): string =>
    text
      .replace(beforeName, () => `${schema}.`)
      .replace("to_regclass(", (call) => `${call}'${schema.replaceAll("'", "''")}.' || `)
  return {
    execute: (text, ...rest) => connection.execute(qualify(text), ...rest),
    executeRaw: (text, ...rest) => connection.executeRaw(qualify(text), ...rest),
    executeValues: (text, ...rest) => connection.executeValues(qualify(text), ...rest),
    executeUnprepared: (text, ...rest) => connection.executeUnprepared(qualify(text), ...rest),
    executeValuesUnprepared: (text, ...rest) => connection.executeValuesUnprepared(qualify(text), ...rest),
    executeStream: (text, ...rest) => connection.executeStream(qualify(text), ...rest)
  }
}

export const inSchema = Effect.fnUntraced(function* (
  sql: SqlClient.SqlClient,
  compiler: Compiler,
  schema: string
): Effect.fn.Return<SqlClient.SqlClient> {
  const acquirer = Effect.map(sql.reserve, (connection) => qualifying(connection, schema))
  return yield* Effect.provide(
    SqlClient.make({ driver: "pg", acquirer, compiler, spanAttributes: [] }),
    Reactivity.layer
  )
})

/** Gives the triggers their schema. Those that a direct connection has created rely on the `search_path` of their caller. */
export const pinTriggers = Effect.fnUntraced(function* (
  sql: SqlClient.SqlClient,
  schema: string
): Effect.fn.Return<void, SqlError> {
  const loose = sql<{ readonly name: string }>`SELECT oid::regprocedure::text AS name FROM pg_proc
    WHERE pronamespace = to_regnamespace(${schema}) AND starts_with(proname, 'toolscope_')
    AND proconfig IS NULL AND strpos(prosrc, '.toolscope_') = 0`
  const pin = Effect.flatMap(
    loose,
    Effect.forEach(({ name }) => sql.unsafe(`ALTER FUNCTION ${name} SET search_path = ${schema}`))
  )
  // of two processes that alter one function at once, one fails
  yield* Effect.retry(pin, { times: 10 })
})
