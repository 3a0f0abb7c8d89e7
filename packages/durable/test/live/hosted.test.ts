/**
 * The log on PostgreSQL as hosts offer it: behind a pooler, in a schema, and during a backup.
 */
import { afterAll, assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, type Log, Session, Tool } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import * as PgClient from "@effect/sql-pg/PgClient"
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import * as Statement from "effect/sql/Statement"
import { randomBytes } from "node:crypto"
import { Encryption, PostgresLog, SqlLog } from "../../src/index.ts"
import { keepsItsPromises } from "../contract.ts"
import { startPostgres } from "../postgres.ts"
import { listsAndDeletes } from "../sessions.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())
const [pooled, deaf] = [await server.startPooler(), await server.startPooler("ignore_startup_parameters = options")]

const withPath = (url: string, path: string): string => `${url}&options=${encodeURIComponent(`-c search_path=${path}`)}`
let schemas = 0
const inNewSchema = (url: string): string => {
  server.query(url, `CREATE SCHEMA "App-${++schemas}"`)
  return withPath(url, `"App-${schemas}"`)
}

const shared = server.newDatabase()
const make = Effect.suspend(() => PostgresLog.make(pooled(inNewSchema(shared))))
keepsItsPromises("a log in a schema behind PgBouncer", make)
listsAndDeletes("a log in a schema behind PgBouncer", make)

const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ order: Schema.String }),
  contract: Contract.make({ effect: "additive", identity: ["order"] }),
  handler: () => Effect.die("lost")
})
const payInDoubt = (log: Log.Log, id = "s") => Session.run(Effect.ignore(Fanout.call(Pay, { order: "7" })), { id, log })
const writesOf = (log: Log.Log) => storeOf(log).writes!
const direct = (url: string): string => url

it.live.each([
  ["behind PgBouncer", direct, pooled, pooled],
  ["in a schema", inNewSchema, direct, direct],
  ["in a schema behind PgBouncer", inNewSchema, pooled, pooled],
  ["in a schema that was set up without PgBouncer", inNewSchema, direct, pooled],
  ["in a schema that PgBouncer ignores", inNewSchema, deaf, deaf]
] as const)("starts during a backup, and indexes and deletes a write: %s", ([, place, first, second]) =>
  Effect.gen(function* () {
    const url = place(server.newDatabase())
    yield* PostgresLog.make(first(url))
    yield* Effect.acquireDisposable(Effect.promise(() => server.startBackup(url)))
    const log = yield* PostgresLog.make(second(url))
    yield* payInDoubt(log)
    const hash = server.query(url, "SELECT hash FROM toolscope_writes")
    assert.deepInclude((yield* writesOf(log).open([hash], "other"))[0], { session: "s", state: "troubled" })
    assert.lengthOf((yield* Inbox.list(log)).items, 1)
    yield* log.remove("s")
    assert.strictEqual(
      server.query(url, "SELECT session FROM toolscope_writes UNION SELECT session FROM toolscope_inbox"),
      ""
    )
  })
)

it.live("an encrypted log starts during a backup, and on a read-only database", () =>
  Effect.gen(function* () {
    const url = server.newDatabase()
    const open = (url: string) => PostgresLog.make(url, { encryption })
    const encryption = Encryption.make([randomBytes(32)])
    yield* open(url)
    yield* Effect.acquireDisposable(Effect.promise(() => server.startBackup(url)))
    yield* payInDoubt(yield* open(pooled(url)))
    const reader = yield* open(`${url}&options=--default_transaction_read_only%3Don`)
    assert.lengthOf(yield* reader.sessions, 1)
    assert.include((yield* Effect.flip(payInDoubt(reader, "other"))).message, "read-only")
  })
)

it.live("an upgrade waits for a backup, says so, and lets running processes write", () =>
  Effect.gen(function* () {
    const url = server.newDatabase()
    yield* PostgresLog.make(url)
    server.query(
      url,
      `DROP TABLE toolscope_writes, toolscope_secrets, toolscope_writes_migrations;
      DROP FUNCTION toolscope_writes_tick, toolscope_writes_deletion CASCADE; ALTER TABLE toolscope_ticks DROP marks`
    )
    const backup = yield* Effect.acquireDisposable(Effect.promise(() => server.startBackup(url)))
    const told = Deferred.makeUnsafe<string>()
    const logger = Logger.make(({ message }) => Deferred.doneUnsafe(told, Effect.succeed(String(message))))
    const opening = yield* Effect.forkChild(Effect.provide(PostgresLog.make(url), Logger.layer([logger])))
    assert.include(yield* Deferred.await(told), "waits until a backup")
    server.query(url, "SET lock_timeout = '20s'; INSERT INTO toolscope_ticks VALUES ('old', 0, 0, '{}', 0)")
    backup[Symbol.dispose]()
    assert.isDefined(writesOf(yield* Fiber.join(opening)))
  })
)

it.live("refuses a schema that is missing, or that would hide the log which its URL has reached so far", () =>
  Effect.gen(function* () {
    const url = server.newDatabase()
    const refusal = (url: string) => Effect.map(Effect.flip(PostgresLog.make(url)), ({ message }) => message)
    for (const way of [direct, pooled]) assert.include(yield* refusal(way(withPath(url, "nowhere"))), "CREATE SCHEMA")
    yield* PostgresLog.make(url)
    assert.include(yield* refusal(deaf(inNewSchema(url))), "the schema public has a log")
  })
)

it.live("sessions that write at once share their commits", () =>
  Effect.gen(function* () {
    const url = server.newDatabase()
    const log = yield* PostgresLog.make(url)
    const sessions = yield* Effect.forEach(Array(32).keys(), (i) => log.open(`s${i}`))
    const write = (opened: Log.Opened) =>
      Effect.replicateEffect(
        Effect.suspend(() => (opened.append("tick"), opened.flush)),
        10
      )
    yield* Effect.forEach(sessions, write, { concurrency: "unbounded" })
    const [ticks, commits] = server
      .query(url, "SELECT COUNT(*), COUNT(DISTINCT xmin::text) FROM toolscope_ticks")
      .split("|")
    assert.strictEqual(ticks, "320")
    assert.isAtMost(Number(commits), 32)
  })
)

const lookUp = Effect.fnUntraced(function* (explain: string, usesIndex: RegExp) {
  const [sql, log] = [yield* SqlClient, yield* SqlLog.make()]
  // every second write is of one busy user and tool, and so has the hash that we look for
  yield* sql`WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 50000)
    INSERT INTO toolscope_writes SELECT 's' || n, 'call', 'h' || (n % 2 * n), NULL,
    CASE WHEN n % 100 = 1 THEN 'troubled' ELSE 'done' END, 0, n, 0 FROM numbers`
  yield* sql`ANALYZE toolscope_writes`
  const sent: Array<readonly [string, ReadonlyArray<unknown>]> = []
  const rows = yield* Effect.provideService(
    writesOf(log).open(["h0", "h101"], "own"),
    Statement.CurrentTransformer,
    (statement) => Effect.sync(() => (sent.push(statement.compile()), statement))
  )
  assert.deepStrictEqual(
    rows.map(({ session }) => session),
    ["s101"]
  )
  assert.lengthOf(sent, 1)
  assert.match(JSON.stringify(yield* sql.unsafe(`${explain} ${sent[0]![0]}`, sent[0]![1])), usesIndex)
})

it.live("finds a write among 50,000 with one indexed statement, in SQLite", () =>
  Effect.provide(
    lookUp("EXPLAIN QUERY PLAN", /toolscope_writes_by_state \(state=\? AND hash=\?/),
    SqliteClient.layer({ filename: ":memory:" })
  )
)

it.live("finds a write among 50,000 with one indexed statement, in PostgreSQL", () =>
  Effect.provide(
    lookUp("EXPLAIN", /toolscope_writes_by_state.*Index Cond[^"]*state[^"]*hash/),
    PgClient.layer({ url: Redacted.make(server.newDatabase()) })
  )
)

const listLatest = Effect.fnUntraced(function* (explain: string, scans: RegExp) {
  const [sql, log] = [yield* SqlClient, yield* SqlLog.make()]
  yield* sql`WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 10000)
    INSERT INTO toolscope_sessions (id, owner, host, pid) SELECT 's' || n, n, 'host', 0 FROM numbers`
  for (const seq of ["0", "1"].map(sql.literal))
    yield* sql`INSERT INTO toolscope_ticks (session, seq, time, body, owner, quiet)
      SELECT id, ${seq}, owner / 2 + ${seq}, '{}', owner, 1 FROM toolscope_sessions`
  yield* sql`INSERT INTO toolscope_mail SELECT id, 'event 1', 0, '{}' FROM toolscope_sessions`
  if (explain === "EXPLAIN") yield* sql`ANALYZE`
  const all = yield* log.sessions
  const sent: Array<readonly [string, ReadonlyArray<unknown>]> = []
  const found = yield* Effect.provideService(
    Effect.all([
      log.page({ limit: 4 }),
      log.page({ limit: 4, after: all[3] }),
      log.page({ id: all[9]!.id }),
      storeOf(log).holds!.list
    ]),
    Statement.CurrentTransformer,
    (statement) => Effect.sync(() => (sent.push(statement.compile()), statement))
  )
  assert.deepStrictEqual(found, [all.slice(0, 4), all.slice(4, 8), [all[9]!], []])
  const plans = yield* Effect.forEach(sent, ([text, values]) => sql.unsafe(`${explain} ${text}`, values))
  assert.match(JSON.stringify(plans), /toolscope_ticks_by_time.*toolscope_ticks_by_time.*toolscope_mail_holds/)
  assert.notMatch(JSON.stringify(plans), scans)
})

it.live("finds a page, one session and the holds through indexes, in SQLite", () =>
  Effect.provide(
    listLatest("EXPLAIN QUERY PLAN", /SCAN toolscope_(sessions|ticks)/),
    SqliteClient.layer({ filename: ":memory:" })
  )
)

it.live("finds a page, one session and the holds through indexes, in PostgreSQL", () =>
  Effect.provide(listLatest("EXPLAIN", /Seq Scan/), PgClient.layer({ url: Redacted.make(server.newDatabase()) }))
)

it.live("takes part in a transaction of the application's own client", () =>
  Effect.gen(function* () {
    const [sql, log] = [yield* SqlClient, yield* SqlLog.make()]
    yield* payInDoubt(log)
    yield* Effect.flip(sql.withTransaction(Effect.andThen(log.remove("s"), Effect.fail("rolled back"))))
    assert.lengthOf(yield* log.sessions, 1)
    yield* sql.withTransaction(log.remove("s"))
    assert.isEmpty(yield* log.sessions)
  }).pipe(Effect.provide(PgClient.layer({ url: Redacted.make(server.newDatabase()) })))
)

it.live("opens for a role that has rights only to the tables of 0.5", () =>
  Effect.gen(function* () {
    const url = server.newDatabase()
    yield* PostgresLog.make(url)
    server.query(
      url,
      `CREATE ROLE app LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO app;
      REVOKE ALL ON toolscope_listing_migrations FROM app`
    )
    const log = yield* PostgresLog.make(url.replace("toolscope@", "app@"))
    yield* payInDoubt(log)
    assert.lengthOf(yield* log.page({ limit: 5 }), 1)
  }).pipe(Effect.provide(Logger.layer([])))
)
