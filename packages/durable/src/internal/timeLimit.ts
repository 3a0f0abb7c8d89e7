/**
 * Gives every statement for PostgreSQL a time limit. After a failover, the connections to the old server stay open and
 * never answer. SQLite needs no limit, because it answers in the calling thread.
 *
 * - **A silent connection is dropped.** The driver cancels an interrupted statement, and closes a connection that does not confirm that.
 * - **One silence tests the pool.** Otherwise each idle connection would cost a later statement its whole limit.
 * - **Silence is no refusal.** The statement may have been committed, as after a lost connection.
 */
import type { PgClient } from "@effect/sql-pg/PgClient"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Reactivity from "effect/reactivity/Reactivity"
import * as SqlClient from "effect/sql/SqlClient"
import type { Connection } from "effect/sql/SqlConnection"
import { ConnectionError, isSqlError, SqlError } from "effect/sql/SqlError"
import type { Compiler } from "effect/sql/Statement"

/** The milliseconds that a statement gets. */
export const TimeLimit: Context.Reference<number> = Context.Reference<number>("@toolscope/durable/TimeLimit", {
  defaultValue: () => 10_000
})

/** For migrations, deletions and whatever else may read a whole table. */
export const unhurried = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(effect, TimeLimit, 600_000)

/** A second try, and the wait for a connection of a busy pool, get so many times the limit. */
const leniency = 5

/** The first try may have been slow, and not lost. */
export const asSecondTry = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  TimeLimit.use((millis) => Effect.provideService(effect, TimeLimit, leniency * millis))

class Silence extends Error {}

export const isSilence = (error: unknown): boolean => isSqlError(error) && error.reason.cause instanceof Silence

const realClock = Clock.Clock.defaultValue()

/** After the process was frozen, timers fire before sockets are read. The second pause lets a waiting answer win. */
const elapse = (millis: number): Effect.Effect<void> =>
  Effect.provideService(Effect.andThen(Effect.sleep(millis), Effect.sleep(100)), Clock.Clock, realClock)

export const within = <A, E, R>(
  millis: number,
  effect: Effect.Effect<A, E, R>,
  onSilence?: (message: string) => Effect.Effect<void>
): Effect.Effect<A, E | SqlError, R> => {
  const giveUp = () => {
    const message = `the database has not answered within ${Math.round(millis / 100) / 10} seconds`
    const error = new SqlError({ reason: new ConnectionError({ cause: new Silence(message), message }) })
    return Effect.andThen(onSilence?.(message) ?? Effect.void, Effect.fail(error))
  }
  return Effect.raceFirst(Effect.interruptible(effect), Effect.interruptible(Effect.flatMap(elapse(millis), giveUp)))
}

/** A large statement also gets the time to cross a slow network. */
const charactersPerMilli = 250

const countCharacters = (value: unknown): number => {
  if (typeof value === "string") return value.length
  return Array.isArray(value) ? value.reduce((sum: number, one) => sum + countCharacters(one), 0) : 0
}

/** Sends one statement on each idle connection ("One silence tests the pool"). */
const testPool = Effect.fnUntraced(function* (sql: SqlClient.SqlClient & Partial<Pick<PgClient, "poolStats">>) {
  if (sql.poolStats === undefined) return
  const [{ idle }, limit] = [yield* sql.poolStats, yield* TimeLimit]
  const ping = Effect.scoped(Effect.flatMap(sql.reserve, (connection) => connection.executeRaw("SELECT 1", [])))
  yield* Effect.replicateEffect(Effect.ignore(within(Math.min(limit, 1_000), ping)), idle, { concurrency: "unbounded" })
})

/** The driver is an optional package, so the client itself compiles. */
const compilerOf = (sql: SqlClient.SqlClient): Compiler => ({
  dialect: "pg",
  compile: (fragment, withoutTransform) => sql`${fragment}`.compile(withoutTransform),
  get withoutTransform() {
    return compilerOf(sql.withoutTransforms())
  }
})

/** A connection that was dropped has nothing to roll back. */
const rollback = (connection: Connection): Effect.Effect<void> =>
  Effect.ignore(connection.executeUnprepared("ROLLBACK", [], undefined))

/** Only the client that began a transaction can nest another in it. The application's transactions keep its own limits. */
const joinTransactions = (own: SqlClient.SqlClient, sql: SqlClient.SqlClient): SqlClient.SqlClient => {
  const inOwn = own.withTransaction
  const withTransaction = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | SqlError, R> =>
    Effect.flatMap(Effect.serviceOption(sql.transactionService), (open) =>
      open._tag === "None" || "isLimited" in open.value[0] ? inOwn(effect) : sql.withTransaction(effect)
    )
  return Object.assign(own, { withTransaction })
}

/** Returns a client on the same pool. `rewrite` gets the text of each statement. */
export const withTimeLimits = (
  sql: SqlClient.SqlClient,
  rewrite: (text: string) => string
): Effect.Effect<SqlClient.SqlClient> => {
  let isTesting = false
  const onSilence = Effect.fnUntraced(function* (message: string) {
    if (isTesting) return
    isTesting = true
    const test = Effect.andThen(
      Effect.logWarning(`toolscope: ${message}, so the log drops its silent connections`),
      testPool(sql)
    )
    const fiber = yield* Effect.forkDetach(test, { startImmediately: true })
    fiber.addObserver(() => (isTesting = false))
  }, Effect.uninterruptible)

  const limited =
    <Rest extends ReadonlyArray<unknown>, A>(
      execute: (text: string, params: ReadonlyArray<unknown>, ...rest: Rest) => Effect.Effect<A, SqlError>
    ): typeof execute =>
    (text, params, ...rest) =>
      TimeLimit.use((millis) =>
        within(
          millis + countCharacters(params) / charactersPerMilli,
          execute(rewrite(text), params, ...rest),
          onSilence
        )
      )

  const limit = (connection: Connection): Connection & { readonly isLimited: true } => ({
    isLimited: true,
    execute: limited(connection.execute.bind(connection)),
    executeRaw: limited(connection.executeRaw.bind(connection)),
    executeValues: limited(connection.executeValues.bind(connection)),
    executeUnprepared: limited(connection.executeUnprepared.bind(connection)),
    executeValuesUnprepared: limited(connection.executeValuesUnprepared.bind(connection)),
    // the log streams no rows
    executeStream: (text, ...rest) => connection.executeStream(rewrite(text), ...rest)
  })

  const client = SqlClient.make({
    driver: "pg",
    acquirer: TimeLimit.use((millis) => Effect.map(within(leniency * millis, sql.reserve), limit)),
    compiler: compilerOf(sql),
    spanAttributes: [],
    transactionService: sql.transactionService,
    rollback,
    onCommitFailure: rollback
  })
  return Effect.map(Effect.provide(client, Reactivity.layer), (own) => joinTransactions(own, sql))
}
