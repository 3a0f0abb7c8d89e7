/**
 * A store for Effect's `RateLimiter` in the database of a log, so that all processes of that log share their rate limits,
 * and the pauses that a service asks for. With a `Program`, use `Runner.layerRateLimits` of `@toolscope/cluster`.
 *
 * Each request for a token is one statement. On PostgreSQL, the server's clock counts. The table `toolscope_rate_limits` has a
 * hash of each key, and loses it within a minute of its expiry. What `HttpClient.withRateLimiter` learns from a 429 stays in its process.
 *
 * @category Logs
 * @since 0.14.0
 */
import { Current, type Log, type LogError } from "@toolscope/core/Log"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { layerStoreMemory, RateLimiterStore } from "effect/persistence/RateLimiter"
import type { Scope } from "effect/Scope"
import { SqlClient } from "effect/sql/SqlClient"
import { findDatabase } from "./internal/database.ts"
import { toLogError } from "./internal/failure.ts"
import { makeRateLimitRows, rateLimitTables } from "./internal/rateLimitRows.ts"
import { prepareTables } from "./internal/sideTables.ts"

const missingTableMessage =
  "the table toolscope_rate_limits is missing, and cannot be created: start once under a role that may create tables"

/**
 * Creates its table if that is missing. A log that is not in SQL, such as `Log.memory`, gets Effect's store in memory.
 *
 * @category Constructors
 * @since 0.14.0
 */
export const makeStore = Effect.fnUntraced(function* (
  log: Log
): Effect.fn.Return<RateLimiterStore["Service"], LogError, Scope> {
  const inMemory = Context.get(yield* Layer.build(Layer.fresh(layerStoreMemory)), RateLimiterStore)
  const sql = findDatabase(log)?.sql
  if (sql === undefined) return inMemory
  // If two processes create the table at once, one may fail, and then finds it.
  const hasTable = yield* prepareTables(rateLimitTables, false).pipe(
    Effect.filterOrElse(Boolean, () => prepareTables(rateLimitTables, true)),
    Effect.mapError(toLogError),
    Effect.provideService(SqlClient, sql)
  )
  if (!hasTable) return yield* toLogError(missingTableMessage)
  const { deleteExpired, ...counters } = makeRateLimitRows(sql)
  const realMinute = Clock.Clock.defaultValue().sleep(Duration.minutes(1))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(realMinute, Effect.ignore(deleteExpired))))
  return { ...inMemory, ...counters }
})

/**
 * The store of the log that `SqliteLog.layer` or `PostgresLog.layer` provides.
 *
 * @category Layers
 * @since 0.14.0
 */
export const layerStore: Layer.Layer<RateLimiterStore, LogError, Current> = Layer.effect(
  RateLimiterStore,
  Effect.flatMap(Effect.service(Current), makeStore)
)
