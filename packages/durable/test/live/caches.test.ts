/**
 * The log on PostgreSQL behind a cache of reads that no write clears.
 */
import * as PgClient from "@effect/sql-pg/PgClient"
import { afterAll, assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, type Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import { PostgresLog, SqlLog } from "../../src/index.ts"
import { startPostgres } from "../postgres.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())

const isRead = (text: string) => /^\W*(SELECT|WITH)\b/.test(text) && !/\b(INSERT|UPDATE|DELETE)\b/.test(text)

const withDatabase = <A, E, R>(use: (log: Log.Log) => Effect.Effect<A, E, R>) =>
  Effect.suspend(() => {
    const url = server.newDatabase()
    return Effect.provide(Effect.flatMap(PostgresLog.make(url), use), PgClient.layer({ url: Redacted.make(url) }))
  })

const behindCache = Effect.fnUntraced(function* (mayKeep: (text: string) => boolean) {
  const sql = yield* SqlClient
  const kept = new Map<string, unknown>()
  const caching = (connection: any) =>
    new Proxy(connection, {
      get:
        (_, method) =>
        (text: string, ...rest: Array<unknown>) => {
          const key = JSON.stringify([method, text, rest])
          if (kept.has(key)) return Effect.succeed(kept.get(key))
          const rows: Effect.Effect<unknown> = connection[method](text, ...rest)
          return mayKeep(text) ? Effect.tap(rows, (found) => Effect.sync(() => kept.set(key, found))) : rows
        }
    })
  const client = new Proxy(sql, {
    get: (_, key) => (key === "reserve" ? Effect.map(sql.reserve, caching) : Reflect.get(sql, key))
  })
  return { kept, log: yield* Effect.provideService(SqlLog.make(), SqlClient, client) }
})

const addTick = (log: Log.Log) => Effect.flatMap(log.open("job"), ({ append, flush }) => (append("tick"), flush))

it.live("a cache that spares reads with now() keeps none, so each order is paid once until its refund", () =>
  withDatabase(
    Effect.fnUntraced(function* () {
      const { kept, log } = yield* behindCache((text) => isRead(text) && !text.includes("now()"))
      let charges = 0
      const Pay = Tool.make("pay", {
        parameters: Schema.Struct({ order: Schema.String }),
        success: Schema.Number,
        contract: Contract.once(["order"]),
        handler: () => Effect.sync(() => ++charges)
      })
      const pay = (id: string) => Session.run(Fanout.call(Pay, { order: "7" }), { id, log })
      assert.deepStrictEqual(yield* Effect.forEach(["a", "a", "b"], pay), [1, 1, 1])
      assert.isTrue(yield* Inbox.release(log, "pay", { order: "7" }, { by: "support" }))
      assert.deepStrictEqual(yield* Effect.forEach(["c", "c", "d"], pay), [2, 2, 2])
      yield* Inbox.list(log)
      assert.deepStrictEqual([...kept.keys()], [])
    })
  )
)

it.live("a session whose ticks come from a cache does not open, and loses nothing", () =>
  withDatabase(
    Effect.fnUntraced(function* (direct) {
      const { log } = yield* behindCache(isRead)
      yield* addTick(direct)
      yield* addTick(log)
      const { message, reason } = yield* Effect.flip(log.open("job"))
      assert.strictEqual(reason._tag, "Unavailable")
      assert.match(message, /session job.*turn off any cache/)
      assert.lengthOf((yield* direct.open("job")).ticks, 2)
    })
  )
)

it.live("a session that opens during its deletion starts afresh", () =>
  withDatabase(
    Effect.fnUntraced(function* (log) {
      const sql = yield* SqlClient
      yield* addTick(log)
      const deleting = Effect.gen(function* () {
        yield* sql`DELETE FROM toolscope_sessions`
        yield* sql`DELETE FROM toolscope_ticks`
        const opening = Effect.runFork(log.open("job"))
        yield* Effect.repeat(sql`SELECT 1 FROM pg_locks WHERE NOT granted`, { until: ({ length }) => length > 0 })
        return opening
      })
      assert.deepStrictEqual((yield* Effect.flatMap(sql.withTransaction(deleting), Fiber.join)).ticks, [])
    })
  )
)
