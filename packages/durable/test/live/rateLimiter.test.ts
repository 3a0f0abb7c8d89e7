/** Effect's own store in memory judges the one in SQL. */
import { afterAll, assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as RateLimiter from "effect/persistence/RateLimiter"
import * as Random from "effect/Random"
import * as TestClock from "effect/testing/TestClock"
import { PostgresLog, SqliteLog, SqlRateLimiter } from "../../src/index.ts"
import { findDatabase } from "../../src/internal/database.ts"
import { makeRateLimitRows } from "../../src/internal/rateLimitRows.ts"
import { startPostgres } from "../postgres.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

for (const [name, openLog] of [
  ["SQLite", () => SqliteLog.make(":memory:")],
  ["PostgreSQL", () => PostgresLog.make(postgres.newDatabase())]
] as const)
  it.effect(`gives the answers of Effect's store on ${name}, and deletes expired counters`, () =>
    Effect.gen(function* () {
      const log = yield* TestClock.withLive(openLog())
      yield* SqlRateLimiter.makeStore(log)
      const { sql } = findDatabase(log)!
      const testTime = Effect.map(Clock.currentTimeMillis, (now) => sql`CAST(${String(now)} AS double precision)`)
      const ours = makeRateLimitRows(sql, testTime)
      const theirs = yield* RateLimiter.RateLimiterStore
      for (let i = 0; i < 400; i++) {
        yield* TestClock.adjust(yield* Random.choice([0, 0, 0, 7, 60, 130, 900]))
        const tokens = yield* Random.choice([0, 1, 1, 1, 1.5, 2, 6])
        const [mayWait, isWindow] = [yield* Random.nextBoolean, yield* Random.nextBoolean]
        const request = { key: yield* Random.choice(["a", "b\0"]), tokens, refillRate: Duration.millis(62.5) }
        const ask = (store: Omit<typeof ours, "deleteExpired">) =>
          isWindow
            ? store.fixedWindow({ ...request, limit: mayWait ? undefined : 4 })
            : store.tokenBucket({ ...request, limit: 4, allowOverflow: mayWait })
        assert.deepStrictEqual(yield* ask(ours), yield* ask(theirs), `request ${i}`)
      }
      yield* Effect.andThen(TestClock.adjust("1 minute"), ours.deleteExpired)
      assert.isEmpty(yield* sql`SELECT 1 FROM toolscope_rate_limits`)
    }).pipe(Effect.provide(RateLimiter.layerStoreMemory), Random.withSeed("limits"))
  )

it.live("grants a limit exactly to two logs that ask at once, under any isolation", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase({ default_transaction_isolation: "serializable" })
    const logs = yield* Effect.all([PostgresLog.make(url), PostgresLog.make(url)])
    const stores = yield* Effect.forEach(logs, SqlRateLimiter.makeStore, { concurrency: 2 })
    const request = { key: "crm", tokens: 1, limit: 10, refillRate: Duration.minutes(1) }
    const asks = stores.flatMap((store) => Array.from({ length: 20 }, () => store.fixedWindow(request)))
    const answers = yield* Effect.all(asks, { concurrency: "unbounded" })
    assert.lengthOf(
      answers.filter(([count]) => count <= 10),
      10
    )
  })
)
