/**
 * The counters of Effect's `RateLimiter` in an SQL log. Each request is one upsert, which leaves its answer in the row.
 *
 * A row past its `expires` means the same as none. After a lost connection we ask again, which may waste a token, but never grants one too many.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { RateLimiterError, type RateLimiterStore, RateLimitStoreError } from "effect/persistence/RateLimiter"
import { SqlClient } from "effect/sql/SqlClient"
import type { Fragment } from "effect/sql/Statement"
import { createHash } from "node:crypto"
import { runIdempotent } from "./failure.ts"
import { isPostgres } from "./ids.ts"
import type { SideTables } from "./sideTables.ts"

export const rateLimitTables: SideTables = {
  migrationsTable: "toolscope_rate_limits_migrations",
  migrations: {
    "0001_rate_limits": SqlClient.use(
      (sql) =>
        sql`CREATE TABLE toolscope_rate_limits (id text PRIMARY KEY, tokens double precision NOT NULL, refilled double precision NOT NULL, expires double precision NOT NULL, answer double precision NOT NULL)`
    )
  },
  warningIfMissing: "the log has no rate limits"
}

/** The columns of a row as expressions. The times are milliseconds since 1970. */
type Row = Readonly<Record<"tokens" | "refilled" | "expires", Fragment>>

type Counters = Pick<RateLimiterStore["Service"], "fixedWindow" | "tokenBucket">

/** The time by the server's clock on PostgreSQL, which all machines then share, and by the application's on SQLite. */
const readNow = (sql: SqlClient): Effect.Effect<Fragment> =>
  Effect.clockWith((clock) =>
    Effect.succeed(
      isPostgres(sql)
        ? sql`CAST(floor(extract(epoch FROM statement_timestamp()) * 1000) AS double precision)`
        : sql`CAST(${String(clock.currentTimeMillisUnsafe())} AS double precision)`
    )
  )

export const makeRateLimitRows = (
  sql: SqlClient,
  currentTime: Effect.Effect<Fragment> = readNow(sql)
): Counters & { readonly deleteExpired: Effect.Effect<unknown, unknown> } => {
  const number = (value: number): Fragment => sql`CAST(${String(value)} AS double precision)`
  const choose = (condition: Fragment, then: Fragment, otherwise: Fragment): Fragment =>
    sql`(CASE WHEN ${condition} THEN ${then} ELSE ${otherwise} END)`
  const [least, greatest] = isPostgres(sql) ? [sql`LEAST`, sql`GREATEST`] : [sql`MIN`, sql`MAX`]

  /** Applies `take` to the row of a key, or to a new one with `firstTokens`. */
  const update = Effect.fnUntraced(
    function* (
      key: string,
      firstTokens: number,
      take: (row: Row, now: Fragment) => Row & { readonly answer: Fragment }
    ) {
      const now = yield* currentTime
      // a key may be long, or name a user
      const id = createHash("sha256").update(key).digest("hex").slice(0, 32)
      const first = take({ tokens: number(firstTokens), refilled: now, expires: now }, now)
      const next = take(
        { tokens: sql`counter.tokens`, refilled: sql`counter.refilled`, expires: sql`counter.expires` },
        now
      )
      const columns = ["tokens", "refilled", "expires", "answer"] as const
      const assignments = columns.map((name) => {
        const column = sql.literal(name)
        return sql`${column} = ${choose(sql`counter.expires <= ${now}`, sql`excluded.${column}`, next[name])}`
      })
      const [row] = yield* runIdempotent(sql<Record<"answer" | "elapsed" | "remaining", number>>`
        INSERT INTO toolscope_rate_limits AS counter (id, tokens, refilled, expires, answer)
        VALUES (${id}, ${sql.csv(columns.map((name) => first[name]))})
        ON CONFLICT (id) DO UPDATE SET ${sql.csv(assignments)}
        RETURNING answer, ${now} - refilled AS elapsed, expires - ${now} AS remaining`)
      return row!
    },
    Effect.mapError(
      (cause) => new RateLimiterError({ reason: new RateLimitStoreError({ message: cause.message, cause }) })
    )
  )

  const fixedWindow: Counters["fixedWindow"] = ({ key, limit, refillRate, tokens }) => {
    const millisPerToken = Duration.toMillis(refillRate)
    const counted = update(`window ${key}`, 0, (row, now) => {
      const answer = sql`(${row.tokens} + ${number(tokens)})`
      if (limit === undefined)
        return { ...row, answer, tokens: answer, expires: sql`${row.expires} + ${number(millisPerToken * tokens)}` }
      const fits = sql`${answer} <= ${number(limit)}`
      const opensWindow = sql`${fits} AND ${number(tokens)} > 0 AND ${row.expires} <= ${now}`
      const expires = choose(opensWindow, sql`${now} + ${number(millisPerToken * limit)}`, row.expires)
      return { ...row, answer, tokens: choose(fits, answer, row.tokens), expires }
    })
    return Effect.map(counted, ({ answer, remaining }) => [answer, remaining])
  }

  const tokenBucket: Counters["tokenBucket"] = ({ allowOverflow, key, limit, refillRate, tokens }) => {
    const [millisPerToken, capacity] = [number(Duration.toMillis(refillRate)), number(limit)]
    const counted = update(`bucket ${key}`, limit, (row, now) => {
      const earned = sql`${greatest}(0, floor((${now} - ${row.refilled}) / ${millisPerToken}))`
      const available = sql`${least}(${capacity}, ${row.tokens} + ${earned})`
      const refilled = choose(
        sql`${available} >= ${capacity}`,
        now,
        sql`${row.refilled} + ${earned} * ${millisPerToken}`
      )
      const answer = sql`(${available} - ${number(tokens)})`
      const remainingTokens = allowOverflow ? answer : choose(sql`${answer} >= 0`, answer, available)
      return {
        answer,
        tokens: remainingTokens,
        refilled,
        expires: sql`${refilled} + ceil(${capacity} - ${remainingTokens}) * ${millisPerToken}`
      }
    })
    return Effect.map(counted, ({ answer, elapsed }) => [answer, Math.max(0, elapsed)])
  }

  const deleteExpired = Effect.flatMap(currentTime, (now) =>
    runIdempotent(sql`DELETE FROM toolscope_rate_limits WHERE expires <= ${now}`)
  )
  return { fixedWindow, tokenBucket, deleteExpired }
}
