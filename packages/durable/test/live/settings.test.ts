/**
 * Logs in databases as operators configure them.
 */
import * as PgClient from "@effect/sql-pg/PgClient"
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Redacted from "effect/Redacted"
import { SqlClient } from "effect/sql/SqlClient"
import { randomBytes } from "node:crypto"
import { afterAll } from "vitest"
import { Encryption, PostgresLog, SqlLog } from "../../src/index.ts"
import { startPostgresWith } from "../postgres.ts"

// an asynchronous commit stays in memory until the WAL writer wakes up
const server = await startPostgresWith(["wal_writer_delay=10s"])
afterAll(() => server[Symbol.asyncDispose]())

const clientOf = (url: string) => PgClient.layer({ url: Redacted.make(url) })
const withLog = <A, E>(url: string, use: (log: SqlLog.SqlLog) => Effect.Effect<A, E>) =>
  Effect.provide(Effect.flatMap(SqlLog.make(), use), clientOf(url))
const crash = Effect.andThen(Effect.promise(server.kill), Effect.promise(server.start))

describe("with synchronous_commit = off, a crash of the database", () => {
  const prepared = Effect.gen(function* () {
    const url = server.newDatabase({ synchronous_commit: "off" })
    yield* Effect.provide(
      Effect.andThen(
        SqlLog.make(),
        SqlClient.use((sql) => sql`CHECKPOINT`)
      ),
      clientOf(url)
    )
    return url
  })

  it.live("repeats no effect", () =>
    Effect.gen(function* () {
      const url = yield* prepared
      let paid = 0
      const payment = Fanout.run(
        Plan.effect(
          Effect.sync(() => ++paid),
          Contract.irreversible
        )
      )
      const pay = withLog(url, (log) => Session.run(payment, { id: "order", log }))
      yield* pay
      yield* crash
      yield* pay
      assert.strictEqual(paid, 1)
    })
  )

  it.live("loses no message and no deletion", () =>
    Effect.gen(function* () {
      const url = yield* prepared
      const unread = withLog(url, (log) => log.mail("chat"))
      yield* withLog(url, (log) => Session.send(log, "chat", "hello"))
      yield* crash
      assert.lengthOf(yield* unread, 1)
      yield* withLog(url, (log) => log.remove("chat"))
      yield* crash
      assert.lengthOf(yield* unread, 0)
    })
  )
})

describe.each(["repeatable read", "serializable"])("with the isolation level %s", (level) => {
  const empty = Effect.sync(() => server.newDatabase({ default_transaction_isolation: level }))

  it.live("processes create the tables together, and store all messages that they send at once", () =>
    Effect.gen(function* () {
      const url = yield* empty
      const logs = yield* Effect.forEach([1, 2, 3], () => PostgresLog.make(url), { concurrency: 3 })
      for (let chat = 0; chat < 15; chat++) {
        const sent = yield* Effect.forEach(logs, (log) => Session.send(log, `chat${chat}`, "hi"), { concurrency: 3 })
        assert.sameMembers(sent, [1, 2, 3])
      }
    })
  )

  it.live("a deletion also removes the tick that it had to wait for", () =>
    Effect.gen(function* () {
      const url = yield* empty
      const log = yield* PostgresLog.make(url)
      yield* log.open("trip")
      const storeDuringDeletion = Effect.gen(function* () {
        const sql = yield* SqlClient
        yield* sql`SELECT 1 FROM toolscope_sessions FOR SHARE`
        yield* sql`INSERT INTO toolscope_ticks (session, seq, time, body, owner) VALUES ('trip', 0, 0, '1', 0)`
        const deletion = Effect.runFork(log.remove("trip"))
        yield* Effect.repeat(sql`SELECT 1 FROM pg_locks WHERE NOT granted`, { until: (rows) => rows.length > 0 })
        return deletion
      })
      const deletion = yield* Effect.provide(
        SqlClient.use((sql) => sql.withTransaction(storeDuringDeletion)),
        clientOf(url)
      )
      yield* Fiber.join(deletion)
      assert.deepStrictEqual(yield* log.read("trip"), [])
    })
  )
})

describe.each(["read committed", "repeatable read"])("a takeover that skips a gap, under %s,", (level) => {
  for (const [size, text] of [
    ["small", "late"],
    ["large", "late".repeat(20_000)]
  ] as const)
    it.live(`reads the ${size} tick that it had to wait for`, () =>
      Effect.gen(function* () {
        const url = server.newDatabase({ default_transaction_isolation: level })
        const log = yield* PostgresLog.make(url)
        const earlier = yield* log.open("trip")
        for (const tick of ["first", "skipped", "last"]) earlier.append(tick)
        yield* earlier.flush
        const storeDuringTakeover = Effect.gen(function* () {
          const sql = yield* SqlClient
          yield* sql`SELECT 1 FROM toolscope_sessions FOR SHARE`
          yield* sql`INSERT INTO toolscope_ticks (session, seq, time, body, owner)
            VALUES ('trip', 3, 0, ${JSON.stringify(text)}, 0)`
          const takeover = Effect.runFork(log.open.without!("trip", { from: 1, to: 2 }))
          yield* Effect.repeat(sql`SELECT 1 FROM pg_locks WHERE NOT granted`, { until: (rows) => rows.length > 0 })
          return takeover
        })
        const takeover = yield* Effect.provide(
          SqlClient.use((sql) => sql.withTransaction(storeDuringTakeover)),
          clientOf(url)
        )
        assert.deepStrictEqual((yield* Fiber.join(takeover)).ticks, ["first", "last", text])
      })
    )
})

describe("a log in PostgreSQL", () => {
  const noise = (length: number) => randomBytes(length).toString("base64").slice(0, length)

  it.live("refuses an id that it cannot index, and names it", () =>
    Effect.gen(function* () {
      const log = yield* PostgresLog.make(server.newDatabase())
      const { message } = yield* Effect.flip(log.open(`order-${noise(2_994)}`))
      assert.match(message, /^the session id "order-.{54}…" cannot be stored: it has 3000 bytes, .* allows 2000\./)
      assert.strictEqual((yield* Effect.flip(log.read("a\0b"))).reason._tag, "InvalidId")
    })
  )

  it.live("accepts one reply to a question with any id", () =>
    Effect.gen(function* () {
      const log = yield* PostgresLog.make(server.newDatabase(), { encryption: Encryption.make([randomBytes(32)]) })
      const id = noise(2_000)
      const opened = yield* log.open(id)
      for (const question of [noise(600), noise(5_000), "a\0b"]) {
        const mail = { question, askedAt: 1, reply: { answer: true } }
        assert.deepStrictEqual([yield* log.post(id, mail), yield* log.post(id, mail)], [true, false])
        assert.deepStrictEqual(yield* opened.mail, [mail])
        yield* opened.drop(mail, true)
        assert.deepStrictEqual(yield* opened.mail, [])
      }
    })
  )
})

describe("the encoding of the database", () => {
  const createDatabase = (encoding: string): string => {
    const url = server.newDatabase()
    server.query(url, `CREATE DATABASE ${encoding} ENCODING '${encoding}' TEMPLATE template0`)
    return url.replace(/log_\d+/, encoding)
  }

  it.live("is refused at the opening if it lacks characters", () =>
    Effect.gen(function* () {
      const url = createDatabase("latin1")
      for (const open of [Effect.asVoid(PostgresLog.make(url)), withLog(url, () => Effect.void)])
        assert.match((yield* Effect.flip(open)).message, /LATIN1.*UTF8/)
      assert.strictEqual(server.query(url, "SELECT to_regclass('toolscope_ticks')"), "")
    })
  )

  it.live("may be SQL_ASCII, which keeps every character", () =>
    Effect.gen(function* () {
      const log = yield* PostgresLog.make(createDatabase("sql_ascii"))
      const opened = yield* log.open("заказ")
      opened.append("paid – 5 €")
      yield* opened.flush
      assert.deepStrictEqual(yield* log.read("заказ"), ["paid – 5 €"])
    })
  )
})
