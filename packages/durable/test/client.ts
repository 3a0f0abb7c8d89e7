/** A plain client of PostgreSQL, for a benchmark whose baseline has a table of its own. */
import * as PgClient from "@effect/sql-pg/PgClient"
import { ManagedRuntime, Redacted } from "effect"
import { SqlClient } from "effect/sql/SqlClient"

export interface Client extends AsyncDisposable {
  readonly query: <Row extends object>(text: string, values?: ReadonlyArray<unknown>) => Promise<ReadonlyArray<Row>>
}

export const makeClient = (url: string): Client => {
  const runtime = ManagedRuntime.make(PgClient.layer({ url: Redacted.make(url) }))
  return {
    query: (text, values) => runtime.runPromise(SqlClient.use((sql) => sql.unsafe(text, values))),
    [Symbol.asyncDispose]: () => runtime.dispose()
  }
}
