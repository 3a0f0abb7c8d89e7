/**
 * The log's assumptions about `effect/sql` and each driver, and the checks of a client before it holds a log.
 */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { isTransactionKey, transactionsIn, unsupportedEffect } from "@toolscope/core/internal/shared/transactions"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as SqlClient from "effect/sql/SqlClient"
import { toLogError } from "./failure.ts"

type Client = SqlClient.SqlClient

const useAnother = "use SqliteLog or PostgresLog"

const libsqlMayLose = "libSQL may confirm a write that other processes do not see, after its file was busy"

export const isDurableObject = ({ driver }: Client): boolean => driver === "sqlite-do"

/** How many rows with so many values fit in one statement. A Durable Object takes 100 values, and SQLite 32,766. */
export const rowsThatFit = (sql: Client, values: number): number =>
  Math.floor((isDurableObject(sql) ? 100 : 28_000) / values)

/** The field of a raw result that counts the rows of a statement, without those of its triggers. Other drivers need `RETURNING`. */
export const countFieldOf = ({ driver }: Client): string | undefined =>
  ({ pg: "rowCount", "sqlite-node": "changes" })[driver]

/** Opens a transaction on no database, and looks whether the core sees it. */
const seesSampleTransaction = (): boolean => {
  const connection = {}
  const nothing = (): Effect.Effect<void> => Effect.void
  const withTransaction = SqlClient.makeWithTransaction({
    transactionService: SqlClient.TransactionConnection(-1),
    spanAttributes: [],
    acquireConnection: () => Effect.succeed(connection as never),
    begin: nothing,
    savepoint: nothing,
    commit: nothing,
    rollback: nothing,
    rollbackSavepoint: nothing
  })
  const seen = Effect.runSyncExit(withTransaction(Effect.map(Effect.context(), transactionsIn)))
  return Exit.isSuccess(seen) && seen.value[0]?.connection === connection
}

let seesTransactions: boolean | undefined

const whyUnfit = (sql: Client): string | undefined => {
  if (sql.driver === "d1") return "it has no transactions"
  return sql.onDialectOrElse({ pg: () => undefined, sqlite: () => undefined, orElse: () => "it has another dialect" })
}

export const checkClient = (sql: Client): Effect.Effect<void, LogError> => {
  const why = whyUnfit(sql)
  if (why !== undefined) return toLogError(`${sql.driver} cannot hold a log, because ${why}: ${useAnother}`)
  seesTransactions ??= seesSampleTransaction()
  if (!seesTransactions) return toLogError(unsupportedEffect("SQL transactions", "known key"))
  if (sql.driver === "libsql")
    warnOnce(`this log may lose steps, and refuses Contract.once, because ${libsqlMayLose}: ${useAnother}`)
  return Effect.void
}

/** Says why a log on this client cannot keep the promise of `once`, and what to do. */
export const whyNoClaims = (sql: Client): string | undefined => {
  if (sql.driver === "libsql") return `${useAnother}, because ${libsqlMayLose}`
  if (isTransactionKey(sql.transactionService.key)) return undefined
  return `${useAnother}, because Toolscope cannot see the transactions of this version of ${sql.driver}, whose rollback would forget a write`
}

/** `withoutTransforms` also drops the application's wrapper around a client, so a client that is known to have none stays as it is. */
export const withPlainNames = (sql: Client): Client => {
  const { config } = Object(sql)
  const isPlain = config !== undefined && !config.transformQueryNames && !config.transformResultNames
  return isPlain ? sql : sql.withoutTransforms()
}
