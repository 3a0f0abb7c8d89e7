/**
 * A client that reads an SQLite log without creating a file, and always sees the latest commit.
 *
 * An ordinary reader creates `-wal` and `-shm` files. An *immutable* reader creates none, but ignores the WAL and every
 * later change. So each statement picks its connection by the state of the file:
 *
 * | state | connection |
 * | --- | --- |
 * | missing its first page | an empty database in memory: the creator has not written yet, or has died |
 * | with a WAL | an ordinary one, which we keep: it holds the WAL in place |
 * | without a WAL | an immutable one for this statement, whose result counts only if the file has not changed meanwhile |
 */
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as Scope from "effect/Scope"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import * as Statement from "effect/sql/Statement"
import * as Stream from "effect/Stream"
import { existsSync, realpathSync, statSync } from "node:fs"
import { pathToFileURL } from "node:url"

/** `shared`: the file has a WAL. `idle …`: it has none, and the rest of the text changes whenever the file does. */
type FileState = "empty" | "shared" | `idle ${string}`

const readFileState = (filename: string): FileState => {
  const stats = statSync(filename, { bigint: true, throwIfNoEntry: false })
  // Treat a missing file as idle, so that the attempt to open it reports the right error.
  if (stats === undefined) return "idle missing"
  if (stats.size === 0n) return "empty"
  // SQLite puts the WAL beside the target of a symbolic link
  return existsSync(`${realpathSync(filename)}-wal`) ? "shared" : `idle ${stats.ino} ${stats.size} ${stats.mtimeNs}`
}

const make = Effect.fnUntraced(function* (config: SqliteClient.SqliteClientConfig) {
  const scope = yield* Effect.scope
  const reactivity = yield* Reactivity.Reactivity
  const open = (config: SqliteClient.SqliteClientConfig) =>
    Effect.provideService(SqliteClient.make(config), Reactivity.Reactivity, reactivity)
  const emptyClient = yield* open({ filename: ":memory:" })
  let walClient: SqlClient.SqlClient | undefined

  const currentState = (): FileState => (walClient === undefined ? readFileState(config.filename) : "shared")
  const clientForState = (state: FileState): Effect.Effect<SqlClient.SqlClient, SqlError, Scope.Scope> => {
    if (state === "empty") return Effect.succeed(emptyClient)
    if (state !== "shared")
      return open({ filename: `${pathToFileURL(config.filename).href}?immutable=1`, readonly: true })
    if (walClient !== undefined) return Effect.succeed(walClient)
    return Effect.map(Scope.provide(open({ ...config, readonly: true }), scope), (client) => (walClient = client))
  }
  const connectionForState = (state: FileState) => Effect.flatMap(clientForState(state), (client) => client.reserve)

  const runOnLatest = <A>(
    statement: (connection: Connection) => Effect.Effect<A, SqlError>
  ): Effect.Effect<A, SqlError> =>
    Effect.suspend(() => {
      const state = currentState()
      const result = Effect.exit(Effect.scoped(Effect.flatMap(connectionForState(state), statement)))
      // If the file has changed during the statement, its result may be inconsistent, so run it again.
      return Effect.flatMap(result, (exit) => (currentState() === state ? exit : runOnLatest(statement)))
    })
  const latestConnection: Connection = {
    execute: (...args) => runOnLatest((connection) => connection.execute(...args)),
    executeRaw: (...args) => runOnLatest((connection) => connection.executeRaw(...args)),
    executeValues: (...args) => runOnLatest((connection) => connection.executeValues(...args)),
    executeUnprepared: (...args) => runOnLatest((connection) => connection.executeUnprepared(...args)),
    executeValuesUnprepared: (...args) => runOnLatest((connection) => connection.executeValuesUnprepared(...args)),
    executeStream: (...args) => Stream.fromArrayEffect(latestConnection.execute(...args))
  }
  const acquirePinnedConnection = Effect.suspend(() => connectionForState(currentState()))
  // fail now if the file cannot be opened
  yield* Effect.scoped(acquirePinnedConnection)
  return yield* SqlClient.make({
    driver: "sqlite-node",
    acquirer: Effect.succeed(latestConnection),
    transactionAcquirer: acquirePinnedConnection,
    compiler: Statement.makeCompilerSqlite(),
    spanAttributes: [["db.system.name", "sqlite"]]
  })
})

export const layerReadOnlyClient = (
  config: SqliteClient.SqliteClientConfig
): Layer.Layer<SqlClient.SqlClient, SqlError> =>
  Layer.provide(Layer.effect(SqlClient.SqlClient, make(config)), Reactivity.layer)
