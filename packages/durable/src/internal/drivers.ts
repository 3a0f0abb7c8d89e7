/**
 * The log's assumptions about `effect/sql` and each driver, and the checks of a client before it holds a log.
 */
import { isTransactionKey, transactionsIn, unsupportedEffectError } from "@toolscope/core/internal/shared/transactions"
import type { LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as SqlClient from "effect/sql/SqlClient"
import { toLogError } from "./failure.ts"

type Client = SqlClient.SqlClient

const useAnotherLogAdvice = "use SqliteLog or PostgresLog"

export const isDurableObject = ({ driver }: Client): boolean => driver === "sqlite-do"

/** Whether statements run in this process, so that a transaction around several costs less than their commits. */
export const isEmbeddedSqlite = ({ driver }: Client): boolean => driver === "sqlite-node" || driver === "sqlite-bun"

/** How many rows with so many values fit in one statement. A Durable Object takes 100 values, and SQLite 32,766. */
export const maxRowsPerStatement = (sql: Client, valuesPerRow: number): number =>
  Math.floor((isDurableObject(sql) ? 100 : 28_000) / valuesPerRow)

/** The field of a raw result that counts the rows of a statement, without those of its triggers. Other drivers need `RETURNING`. */
export const rowCountFieldOf = ({ driver }: Client): string | undefined =>
  ({ pg: "rowCount", "sqlite-node": "changes" })[driver]

/**
 * Opens a fake transaction, and checks that the core detects it. The core relies on private keys of Effect for that.
 */
const detectsFakeTransaction = (): boolean => {
  const connection = {}
  const noop = (): Effect.Effect<void> => Effect.void
  const withTransaction = SqlClient.makeWithTransaction({
    transactionService: SqlClient.TransactionConnection(-1),
    spanAttributes: [],
    acquireConnection: () => Effect.succeed(connection as never),
    begin: noop,
    savepoint: noop,
    commit: noop,
    rollback: noop,
    rollbackSavepoint: noop
  })
  const detected = Effect.runSyncExit(withTransaction(Effect.map(Effect.context(), transactionsIn)))
  return Exit.isSuccess(detected) && detected.value[0]?.connection === connection
}

let detectsTransactions: boolean | undefined

const explainUnsupportedClient = (sql: Client): string | undefined => {
  if (sql.driver === "d1") return "it has no transactions"
  if (sql.driver === "libsql") return "it may confirm a write that other processes do not see, after its file was busy"
  return sql.onDialectOrElse({ pg: () => undefined, sqlite: () => undefined, orElse: () => "it has another dialect" })
}

export const checkClient = (sql: Client): Effect.Effect<void, LogError> => {
  const why = explainUnsupportedClient(sql)
  if (why !== undefined) return toLogError(`${sql.driver} cannot hold a log, because ${why}: ${useAnotherLogAdvice}`)
  detectsTransactions ??= detectsFakeTransaction()
  if (!detectsTransactions) return toLogError(unsupportedEffectError("SQL transactions", "known key"))
  return Effect.void
}

/** Says why a log on this client cannot keep the promise of `once`, and what to do. */
export const explainUnsafeClaims = (sql: Client): string | undefined => {
  if (isTransactionKey(sql.transactionService.key)) return undefined
  return `${useAnotherLogAdvice}, because Toolscope cannot see the transactions of this version of ${sql.driver}, whose rollback would forget a write`
}

/**
 * Turns off the client's transforms of names. `withoutTransforms` also drops any wrapper that the application has put
 * around the client, so a client that is known to have no transforms is returned as it is.
 */
export const withoutNameTransforms = (sql: Client): Client => {
  const { config } = Object(sql)
  const hasNoTransforms = config !== undefined && !config.transformQueryNames && !config.transformResultNames
  return hasNoTransforms ? sql : sql.withoutTransforms()
}
