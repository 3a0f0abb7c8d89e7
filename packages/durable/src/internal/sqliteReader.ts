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

type State = "empty" | "shared" | `idle ${string}`

const stateOf = (filename: string): State => {
  const stats = statSync(filename, { bigint: true, throwIfNoEntry: false })
  // opening a missing file gives the right error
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
  const empty = yield* open({ filename: ":memory:" })
  let shared: SqlClient.SqlClient | undefined

  const stateNow = (): State => (shared === undefined ? stateOf(config.filename) : "shared")
  const clientIn = (state: State): Effect.Effect<SqlClient.SqlClient, SqlError, Scope.Scope> => {
    if (state === "empty") return Effect.succeed(empty)
    if (state !== "shared")
      return open({ filename: `${pathToFileURL(config.filename).href}?immutable=1`, readonly: true })
    if (shared !== undefined) return Effect.succeed(shared)
    return Effect.map(Scope.provide(open({ ...config, readonly: true }), scope), (client) => (shared = client))
  }
  const connectionIn = (state: State) => Effect.flatMap(clientIn(state), (client) => client.reserve)

  const run = <A>(statement: (connection: Connection) => Effect.Effect<A, SqlError>): Effect.Effect<A, SqlError> =>
    Effect.suspend(() => {
      const state = stateNow()
      const result = Effect.exit(Effect.scoped(Effect.flatMap(connectionIn(state), statement)))
      return Effect.flatMap(result, (exit) => (stateNow() === state ? exit : run(statement)))
    })
  const latest: Connection = {
    execute: (...args) => run((connection) => connection.execute(...args)),
    executeRaw: (...args) => run((connection) => connection.executeRaw(...args)),
    executeValues: (...args) => run((connection) => connection.executeValues(...args)),
    executeUnprepared: (...args) => run((connection) => connection.executeUnprepared(...args)),
    executeValuesUnprepared: (...args) => run((connection) => connection.executeValuesUnprepared(...args)),
    executeStream: (...args) => Stream.fromArrayEffect(latest.execute(...args))
  }
  const pinned = Effect.suspend(() => connectionIn(stateNow()))
  // fail now if the file cannot be opened
  yield* Effect.scoped(pinned)
  return yield* SqlClient.make({
    driver: "sqlite-node",
    acquirer: Effect.succeed(latest),
    transactionAcquirer: pinned,
    compiler: Statement.makeCompilerSqlite(),
    spanAttributes: [["db.system.name", "sqlite"]]
  })
})

export const layerReader = (config: SqliteClient.SqliteClientConfig): Layer.Layer<SqlClient.SqlClient, SqlError> =>
  Layer.provide(Layer.effect(SqlClient.SqlClient, make(config)), Reactivity.layer)
