/**
 * One SQLite database in memory, to which several "processes" connect with the real SQL log. It notes what each commit
 * has stored, and can make any write fail.
 */
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { SqlLog } from "@toolscope/durable"
import { Context, Effect, Layer } from "effect"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import { SqlError, UnknownError } from "effect/sql/SqlError"
import { makeCompilerSqlite } from "effect/sql/Statement"

/** `rejected`: the statement is not run. `unconfirmed`: it is run, and its answer is lost. */
export type Fault = "rejected" | "unconfirmed"

/** Gets each statement of a process, except for `ROLLBACK`. */
export type FindFault = (statement: { readonly isWrite: boolean; readonly text: string }) => Fault | undefined

interface StoredPart {
  readonly run: string
  readonly opened?: unknown
  readonly starts: ReadonlyArray<number>
  readonly events: ReadonlyArray<{ readonly type: string }>
}

const failure = new SqlError({ reason: new UnknownError({ cause: "injected", message: "an injected failure" }) })

export const makeDatabase = Effect.gen(function* () {
  const services = yield* Layer.build(Layer.merge(SqliteClient.layer({ filename: ":memory:" }), Reactivity.layer))
  const sql = Context.get(services, SqlClient.SqlClient)
  /** The values of the statements of each commit. */
  const commits: Array<ReadonlyArray<unknown>> = []
  let uncommitted: Array<unknown> | undefined

  const noteSuccess = (text: string, values: ReadonlyArray<unknown>, isWrite: boolean): void => {
    if (text.startsWith("BEGIN")) uncommitted = []
    else if (text === "COMMIT") commits.push(uncommitted!)
    else if (isWrite && uncommitted !== undefined) uncommitted.push(...values)
    else if (isWrite) commits.push(values)
    if (text === "COMMIT" || text === "ROLLBACK") uncommitted = undefined
  }

  const withFaults = (connection: Connection, findFault: FindFault): Connection => {
    const wrap =
      <Rest extends ReadonlyArray<unknown>, A>(
        execute: (text: string, values: ReadonlyArray<unknown>, ...rest: Rest) => Effect.Effect<A, SqlError>
      ): typeof execute =>
      (text, values, ...rest) =>
        Effect.suspend(() => {
          const isWrite = /^\s*(INSERT|UPDATE|DELETE|COMMIT)/.test(text)
          const fault = text === "ROLLBACK" ? undefined : findFault({ isWrite, text })
          if (fault === "rejected") return Effect.andThen(text === "COMMIT" ? rollBack : Effect.void, failure)
          return Effect.tap(execute(text, values, ...rest), () => {
            noteSuccess(text, values, isWrite)
            return fault === "unconfirmed" ? failure : Effect.void
          })
        })
    const executeUnprepared = wrap(connection.executeUnprepared.bind(connection))
    const rollBack: Effect.Effect<unknown, SqlError> = executeUnprepared("ROLLBACK", [], undefined)
    return {
      ...connection,
      execute: wrap(connection.execute.bind(connection)),
      executeRaw: wrap(connection.executeRaw.bind(connection)),
      executeUnprepared
    }
  }

  const openLog = Effect.fnUntraced(function* (findFault: FindFault) {
    const client = yield* SqlClient.make({
      driver: "sqlite-node",
      acquirer: Effect.map(sql.reserve, (connection) => withFaults(connection, findFault)),
      compiler: makeCompilerSqlite(),
      beginTransaction: "BEGIN IMMEDIATE",
      spanAttributes: []
    })
    return yield* Effect.provideService(SqlLog.make(), SqlClient.SqlClient, client)
  })

  const listTexts = () => commits.flat().filter((value) => typeof value === "string")

  /** The committed parts of the last run that calls this tool. A repeated insert of a tick counts once. */
  const partsOf = (tool: string): ReadonlyArray<StoredPart> => {
    const parts = [...new Set(listTexts())]
      .filter((text) => text.startsWith('{"seq":'))
      .flatMap((text) => (JSON.parse(text) as { parts: ReadonlyArray<StoredPart> }).parts)
    const place = parts.findLast(({ opened }) => JSON.stringify(opened ?? null).includes(`"call":"${tool}"`))?.run
    return parts.filter(({ run }) => run === place)
  }

  return {
    sql,
    commits,
    openLog: (findFault: FindFault = () => undefined) => Effect.provideContext(openLog(findFault), services),
    hasText: (pattern: RegExp) => listTexts().some((text) => pattern.test(text)),
    /** How many calls have a stored start and no stored end, in the last run that calls this tool. */
    countOpenCalls: (tool: string): number =>
      partsOf(tool).reduce(
        (count, { events, starts }) => count + starts.length - events.filter(({ type }) => type === "ended").length,
        0
      )
  }
})

export type Database = Effect.Success<typeof makeDatabase>
