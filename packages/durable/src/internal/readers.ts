/**
 * Drops the connections to a PostgreSQL server that can only read. For a moment after a failover, the name of the
 * database may lead to a standby. A connection made then stays healthy, so its pool would keep it for good.
 *
 * - **The server closes the connection.** The driver cannot be told to, and behind a pooler the connection at fault is the pooler's.
 * - **One refusal tests the pool.** Otherwise each idle connection would cost a later write one of its retries.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as Scope from "effect/Scope"
import * as SqlClient from "effect/sql/SqlClient"
import type { Acquirer, Connection } from "effect/sql/SqlConnection"
import { SqlError, UnknownError } from "effect/sql/SqlError"
import { isReadOnlyRefusal } from "./failure.ts"
import { compilerOf, failAfterTimeout, rollback, runOnIdleConnections } from "./timeLimit.ts"

const closeIfReader =
  "SELECT pg_terminate_backend(pg_backend_pid()) WHERE current_setting('transaction_read_only') = 'on'"

/** A connection that is dropped when `scope` closes, if its server has refused a write. Any transaction has ended by then. */
class WatchedConnection implements Connection {
  private readonly sql: SqlClient.SqlClient
  private readonly connection: Connection
  private readonly scope: Scope.Scope
  readonly executeBatch?: NonNullable<Connection["executeBatch"]>

  constructor(sql: SqlClient.SqlClient, connection: Connection, scope: Scope.Scope) {
    this.sql = sql
    this.connection = connection
    this.scope = scope
    const executeBatch = connection.executeBatch?.bind(connection)
    if (executeBatch !== undefined) this.executeBatch = this.watchBatches.bind(this, executeBatch)
  }

  execute(...args: Parameters<Connection["execute"]>): ReturnType<Connection["execute"]> {
    return this.watch(this.connection.execute(...args))
  }

  executeRaw(...args: Parameters<Connection["executeRaw"]>): ReturnType<Connection["executeRaw"]> {
    return this.watch(this.connection.executeRaw(...args))
  }

  executeValues(...args: Parameters<Connection["executeValues"]>): ReturnType<Connection["executeValues"]> {
    return this.watch(this.connection.executeValues(...args))
  }

  executeUnprepared(...args: Parameters<Connection["execute"]>): ReturnType<Connection["execute"]> {
    return this.watch(this.connection.executeUnprepared(...args))
  }

  executeValuesUnprepared(...args: Parameters<Connection["executeValues"]>): ReturnType<Connection["executeValues"]> {
    return this.watch(this.connection.executeValuesUnprepared(...args))
  }

  executeStream(...args: Parameters<Connection["executeStream"]>): ReturnType<Connection["executeStream"]> {
    return this.connection.executeStream(...args)
  }

  private watchBatches(
    executeBatch: NonNullable<Connection["executeBatch"]>,
    statements: Parameters<typeof executeBatch>[0]
  ): ReturnType<typeof executeBatch> {
    return this.watch(executeBatch(statements))
  }

  private watch<A>(statement: Effect.Effect<A, SqlError>): Effect.Effect<A, SqlError> {
    return Effect.tapError(statement, (error) =>
      isReadOnlyRefusal(error) ? Scope.addFinalizer(this.scope, this.dropReaders()) : Effect.void
    )
  }

  private dropReaders(): Effect.Effect<void> {
    // The statement fails if it succeeds, because it ends its own connection.
    const dropThis = Effect.ignore(failAfterTimeout(1_000, this.connection.executeRaw(closeIfReader, [])))
    return Effect.andThen(runOnIdleConnections(this.sql, closeIfReader), dropThis)
  }
}

/** Like `sql.reserve`, but the connection does not return to the pool once it has refused a write. */
export const reserveDroppingReaders = (sql: SqlClient.SqlClient): Acquirer =>
  // PGlite has one connection and no server to fail over.
  sql.driver === "pg"
    ? Effect.zipWith(sql.reserve, Effect.scope, (connection, scope) => new WatchedConnection(sql, connection, scope))
    : sql.reserve

/** PostgreSQL answers the commit of an aborted transaction with a rollback, and no error. */
const commit = (connection: Connection): Effect.Effect<void, SqlError> =>
  Effect.flatMap(connection.executeRaw("COMMIT", []), (result) => {
    if (Object(result).command !== "ROLLBACK") return Effect.void
    const message = "the transaction was aborted, so its commit has rolled it back"
    return Effect.fail(new SqlError({ reason: new UnknownError({ cause: new Error(message), message }) }))
  })

/** A client on the same pool that drops such connections, for statements that do not pass through a log. */
export const layerDroppingReaders: Layer.Layer<SqlClient.SqlClient, never, SqlClient.SqlClient> = Layer.effect(
  SqlClient.SqlClient,
  SqlClient.SqlClient.use((sql) =>
    SqlClient.make({
      driver: sql.driver,
      acquirer: reserveDroppingReaders(sql),
      compiler: compilerOf(sql),
      spanAttributes: [["db.system.name", "postgresql"]],
      commit,
      rollback,
      onCommitFailure: rollback
    })
  )
).pipe(Layer.provide(Reactivity.layer))
