/**
 * A client for an SQLite file that confirms no commit which a lost lock has put at risk. `fileLock.ts` explains that loss.
 *
 * | before a statement or transaction | action |
 * | --- | --- |
 * | the write-ahead log is gone | fail, now and from then on. A new connection would share the stale index of any other in this process |
 * | the lock is gone, which only Linux shows | open the file again, which takes a new lock |
 *
 * The write-ahead log is checked after each statement that may write too, because it may go while the statement runs.
 */
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import type { SqlError } from "effect/sql/SqlError"
import * as Statement from "effect/sql/Statement"
import { findDatabaseFile, makeWalCheck, watchLock } from "./fileLock.ts"

/** The driver's connections have this method. */
interface SqliteConnection extends Connection {
  readonly isTransaction: () => boolean
}

interface OpenFile {
  readonly path: string
  readonly scope: Scope.Closeable
  readonly connection: SqliteConnection
  readonly checkWal: Effect.Effect<void, SqlError>
  readonly hasLostLock: () => boolean
}

type OpenClient = (filename: string) => Effect.Effect<SqlClient.SqlClient, SqlError, Scope.Scope>

const checkAfterStatements = (connection: SqliteConnection, check: OpenFile["checkWal"]): SqliteConnection => ({
  isTransaction: () => connection.isTransaction(),
  execute: (text, ...rest) =>
    /^\s*SELECT\b/.test(text)
      ? connection.execute(text, ...rest)
      : Effect.tap(connection.execute(text, ...rest), check),
  executeRaw: (...args) => Effect.tap(connection.executeRaw(...args), check),
  executeValues: (...args) => Effect.tap(connection.executeValues(...args), check),
  // A failed `BEGIN` or `ROLLBACK` would leave its transaction open, and other processes locked out.
  executeUnprepared: (text, ...rest) =>
    Effect.tap(connection.executeUnprepared(text, ...rest), /^(BEGIN|ROLLBACK)/.test(text) ? Effect.void : check),
  executeValuesUnprepared: (...args) => Effect.tap(connection.executeValuesUnprepared(...args), check),
  executeStream: (...args) => connection.executeStream(...args)
})

const openFile = Effect.fnUntraced(function* (
  openClient: OpenClient,
  filename: string,
  scope: Scope.Closeable
): Effect.fn.Return<OpenFile, SqlError, Scope.Scope> {
  const sql = yield* openClient(filename)
  const path = yield* findDatabaseFile(sql)
  const connection = (yield* sql.reserve) as SqliteConnection
  const checkWal = makeWalCheck(path)
  if (checkWal === undefined) return { path, scope, connection, checkWal: Effect.void, hasLostLock: () => false }
  const hasLostLock = yield* watchLock(path)
  return { path, scope, connection: checkAfterStatements(connection, checkWal), checkWal, hasLostLock }
})

/**
 * The last connection that closes removes the write-ahead log, even if a process without its lock still uses that file, or a
 * dead one has left commits in it. A read-only connection never does, so we let one close last.
 */
const closeKeepingWal = ({ path, scope }: OpenFile): Effect.Effect<void> =>
  SqliteClient.make({ filename: path, readonly: true, busyTimeout: 0 }).pipe(
    Effect.flatMap(findDatabaseFile),
    Effect.ignore,
    Effect.andThen(Scope.close(scope, Exit.void)),
    Effect.scoped,
    Effect.provide(Reactivity.layer),
    Effect.withTracerEnabled(false)
  )

const checksItsFileKey = "~toolscope/checksItsFile"

/** `openClient` opens the file with the driver, and may run again. */
export const makeWritingClient = Effect.fnUntraced(function* (
  openClient: OpenClient,
  filename: string
): Effect.fn.Return<SqlClient.SqlClient, SqlError, Scope.Scope | Reactivity.Reactivity> {
  const logScope = yield* Effect.scope
  // Fork now, so that a file that is opened again still closes after everything that has begun to use it.
  const filesScope = yield* Scope.fork(logScope)
  /** Absent while the file cannot be opened again, as when another process has locked it. */
  let current: OpenFile | undefined
  /** Full after the first opening, because the process may change its folder. */
  let path = filename
  yield* Effect.addFinalizer(() => {
    const file = current
    return file === undefined ? Effect.void : Effect.catch(file.checkWal, () => closeKeepingWal(file))
  })
  const reopen = Effect.gen(function* () {
    if (current !== undefined) yield* closeKeepingWal(current)
    current = undefined
    const scope = yield* Scope.fork(filesScope)
    current = yield* Effect.onError(Scope.provide(openFile(openClient, path, scope), scope), () =>
      Scope.close(scope, Exit.void)
    )
    path = current.path
    return current.connection
  }).pipe(Effect.withTracerEnabled(false), Effect.uninterruptible)
  yield* reopen
  const connection = Effect.suspend(() => {
    const file = current
    if (file === undefined) return reopen
    // Once the log has closed, the driver's own error says so.
    if (filesScope.state._tag === "Closed") return Effect.succeed(file.connection)
    return Effect.flatMap(file.checkWal, () => (file.hasLostLock() ? reopen : Effect.succeed(file.connection)))
  })
  const client = yield* SqlClient.make({
    ...SqlClient.makeSqliteAcquirers({
      connection,
      semaphore: yield* Semaphore.make(1),
      isTransaction: (connection) => connection.isTransaction()
    }),
    driver: "sqlite-node",
    compiler: Statement.makeCompilerSqlite(),
    beginTransaction: "BEGIN IMMEDIATE",
    releaseSavepoint: (name) => `RELEASE SAVEPOINT ${name}`,
    spanAttributes: [["db.system.name", "sqlite"]]
  })
  return Object.assign(client, { [checksItsFileKey]: true })
})

/** Returns the check of the write-ahead log for an application's own client, which we cannot open again. */
export const findWalCheck = (
  sql: SqlClient.SqlClient
): Effect.Effect<Effect.Effect<void, SqlError> | undefined, SqlError> =>
  checksItsFileKey in sql ? Effect.undefined : Effect.map(findDatabaseFile(sql), makeWalCheck)
