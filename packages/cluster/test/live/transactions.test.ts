/** `start` commits or rolls back with a transaction on the runner's database. Every other transaction refuses a request. */
import { PgClient } from "@effect/sql-pg"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, it } from "@effect/vitest"
import { Inbox, Session, Signal } from "@toolscope/core"
import { Cause, Effect, Fiber, Latch, Layer, Logger, Redacted, Schema } from "effect"
import { SqlClient } from "effect/sql"
import { afterAll } from "vitest"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"
import { Checkout, makeCheckout, onRunner, poll, until } from "./checkout.ts"
import { newFile } from "./files.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const Ship = Program.make("Ship", { input: Schema.Int })
const onPostgres = (url: string) => PgClient.layer({ url: Redacted.make(url) })

const withShop = (
  runner: ReturnType<typeof Runner.sqlite>,
  database: Layer.Layer<SqlClient.SqlClient, unknown>,
  shipped: Array<number>
) =>
  Effect.provide(
    Ship.layer((order) => Effect.sync(() => void shipped.push(order))).pipe(
      Layer.provideMerge([runner, database]),
      Layer.provide(Logger.layer([]))
    )
  )

const defectOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.matchCause(effect, { onSuccess: () => "no defect", onFailure: (cause) => String(Cause.squash(cause)) })

const awaitShipment = (id: string) =>
  Effect.repeat(Effect.delay(Ship.status(id), 100), { until: (status) => status?._tag === "Succeeded" })

it.live("starts only the job whose transaction commits, and not before", () => {
  const [url, shipped] = [postgres.newDatabase(), [] as Array<number>]
  return Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const place = <A, E, R>(order: number, then: Effect.Effect<A, E, R>) =>
      sql.withTransaction(Effect.andThen(Ship.start(`order-${order}`, order), then))
    yield* Effect.ignore(place(1, Effect.fail("out of stock")))
    yield* sql.withTransaction(Effect.ignore(place(2, Effect.fail("only its savepoint rolls back"))))
    const mayCommit = yield* Latch.make()
    const late = yield* Effect.forkChild(place(3, mayCommit.await))
    yield* Effect.andThen(place(4, Effect.void), awaitShipment("order-4"))
    assert.deepStrictEqual(shipped, [4])
    yield* Effect.all([mayCommit.open, Fiber.join(late), awaitShipment("order-3")])
    assert.deepStrictEqual(
      [shipped, yield* Ship.status("order-1"), yield* Ship.status("order-2")],
      [[4, 3], undefined, undefined]
    )

    for (const method of ["run", "runToEnd", "adopt"] as const)
      assert.include(
        yield* defectOf(sql.withTransaction(Ship[method]("order-5", 5))),
        `${method} of a Program is inside an SQL transaction`
      )
    // a fiber that outlives its transaction must not use a connection that is back in the pool
    const hasEnded = yield* Latch.make()
    const leftOver = yield* sql.withTransaction(
      Effect.forkDetach(Effect.andThen(hasEnded.await, Ship.start("order-5", 5)))
    )
    assert.include(
      yield* defectOf(Effect.andThen(hasEnded.open, Fiber.join(leftOver))),
      "after withTransaction has returned"
    )
    assert.isUndefined(yield* Ship.status("order-5"))
  }).pipe(withShop(Runner.postgres(url), onPostgres(url), shipped))
})

it.live.each([
  {
    where: "on SQLite",
    runner: () => Runner.sqlite(":memory:"),
    database: () => SqliteClient.layer({ filename: ":memory:" })
  },
  {
    where: "on another database",
    runner: () => Runner.postgres(postgres.newDatabase()),
    database: () => onPostgres(postgres.newDatabase())
  }
])("refuses start in a transaction $where, and allows it after the commit", ({ database, runner }) => {
  const shipped: Array<number> = []
  return Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    assert.include(yield* defectOf(sql.withTransaction(Ship.start("order-1", 1))), "after withTransaction has returned")
    yield* sql.withTransaction(sql.afterCommit(Effect.orDie(Ship.start("order-2", 2))))
    yield* awaitShipment("order-2")
    assert.deepStrictEqual([shipped, yield* Ship.status("order-1")], [[2], undefined])
  }).pipe(withShop(runner(), database(), shipped))
})

it.live("joins the transaction of an application whose log has a schema of its own", () => {
  const [url, shipped] = [postgres.newDatabase(), [] as Array<number>]
  postgres.query(url, "CREATE SCHEMA jobs; CREATE TABLE orders (id integer)")
  return Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const place = (order: number) =>
      Effect.andThen(Ship.start(`order-${order}`, order), sql`INSERT INTO orders VALUES (${order})`)
    const before = yield* sql`SHOW search_path`
    yield* Effect.ignore(sql.withTransaction(Effect.andThen(place(1), Effect.fail("out of stock"))))
    yield* Effect.andThen(
      sql.withTransaction(Effect.andThen(place(2), place(3))),
      Effect.forEach(["order-2", "order-3"], awaitShipment)
    )
    assert.deepStrictEqual([shipped.toSorted(), yield* Ship.status("order-1")], [[2, 3], undefined])
    assert.deepStrictEqual(
      [yield* sql`SELECT id FROM orders`.values, yield* sql`SHOW search_path`],
      [[[2], [3]], before]
    )
  }).pipe(withShop(Runner.postgres(`${url}&options=--search_path%3Djobs`), onPostgres(url), shipped))
})

it.live("refuses a stop at once in a transaction that locks the SQLite file of the log", () =>
  Effect.flatMap(newFile, (filename) =>
    Effect.gen(function* () {
      const sql = yield* SqlClient.SqlClient
      const cancel = Effect.andThen(sql`CREATE TABLE cancelled (id integer)`, Ship.stop("order-1"))
      assert.include(yield* defectOf(sql.withTransaction(cancel)), "after withTransaction has returned")
      assert.isFalse(yield* Ship.stop("order-1"))
    }).pipe(withShop(Runner.sqlite(filename), SqliteClient.layer({ filename }), []))
  )
)

it.live("refuses a signal in a transaction, whose rows its job might not see, and sends it after the commit", () => {
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    const [sql, { log }] = [yield* SqlClient.SqlClient, yield* Runner.Runner]
    const send = (id: string) => Effect.orDie(Signal.make("paid", Schema.Int).send(log, "order-1", 1, { id }))
    assert.include(yield* defectOf(sql.withTransaction(send("inside"))), "after withTransaction has returned")
    yield* sql.withTransaction(sql.afterCommit(Effect.asVoid(send("after"))))
    assert.deepStrictEqual(
      (yield* Signal.unread(log, "order-1")).map(({ id }) => id),
      ["after"]
    )
  }).pipe(withShop(Runner.postgres(url), onPostgres(url), []))
})

it.live("a commit gives its job a status, its first input and its turn, even while no worker is up", () => {
  const [url, sold] = [postgres.newDatabase(), [] as Array<number>]
  const Sale = Program.make("Sale", { input: Schema.Int, key: () => "chair" })
  const worker = Layer.provide(
    Sale.layer((number) =>
      Effect.orDie(
        Session.step(
          "sell",
          Effect.sync(() => void sold.push(number)),
          { success: Schema.Void }
        )
      )
    ),
    Runner.postgres(url)
  )
  return Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    for (const number of [1, 2, 3, 4, 5, 6]) yield* sql.withTransaction(Sale.start(`sale-${number}`, number))
    yield* Sale.start("sale-7", 7)
    assert.deepStrictEqual(yield* Sale.status("sale-1"), { _tag: "Queued", input: 1 })
    for (const again of [Sale.start("sale-2", 20), sql.withTransaction(Sale.start("sale-2", 20))])
      assert.include((yield* Effect.flip(again)).message, "it began with another input")
    assert.isTrue(yield* Sale.stop("sale-3"))

    // PostgreSQL answers the commit of a transaction with a failed statement by a rollback
    const failedStatement = Effect.ignore(sql`SELECT 1 / 0`)
    yield* Effect.ignore(sql.withTransaction(Effect.andThen(Sale.start("sale-8", 8), failedStatement)))
    yield* sql.withTransaction(Effect.ignore(sql.withTransaction(Effect.flip(Sale.start("sale-9", 9)))))
    assert.lengthOf((yield* Sale.list()).items, 7)

    yield* Effect.provide(Sale.runToEnd("sale-7", 7), worker, { local: true })
    assert.deepStrictEqual(sold, [1, 2, 4, 5, 6, 7])
  }).pipe(Effect.provide([Runner.postgres(url, { clientOnly: true }), onPostgres(url)]))
})

it.live("behind a pooler, needs no connection beside that of its transaction", () =>
  Effect.gen(function* () {
    const url = (yield* Effect.promise(() => postgres.startPooler("default_pool_size = 3")))(postgres.newDatabase())
    const Login = Program.make("Login", { input: Schema.Struct({ token: Schema.Redacted(Schema.String) }) })
    yield* Effect.gen(function* () {
      const sql = yield* SqlClient.SqlClient
      /** Each of the pooler's connections has a transaction before the first `start`. */
      const inFullPool = <A, E, R>(start: (order: number) => Effect.Effect<A, E, R>) => {
        const allAreOpen = Latch.makeUnsafe()
        let openCount = 0
        const awaitOthers = Effect.suspend(() => (++openCount === 3 ? allAreOpen.open : allAreOpen.await))
        const place = (order: number) => sql.withTransaction(Effect.andThen(awaitOthers, start(order)))
        return Effect.timeout(Effect.forEach([1, 2, 3], place, { concurrency: 3 }), "20 seconds")
      }
      const ship = (order: number) => Ship.start(`order-${order}`, order)
      assert.deepStrictEqual(
        [yield* inFullPool(ship), yield* inFullPool(ship)],
        [
          [true, true, true],
          [false, false, false]
        ]
      )
      assert.deepStrictEqual(yield* Ship.status("order-1"), { _tag: "Running", input: 1 })
      assert.include(
        (yield* Effect.flip(inFullPool((order) => Ship.start(`order-${order}`, 0)))).message,
        "another input"
      )

      // the log must learn of the secret, although the first transaction that has told it rolls back
      const login = (number: number) => Login.start(`login-${number}`, { token: Redacted.make("secret") })
      yield* Effect.ignore(sql.withTransaction(Effect.andThen(login(0), Effect.fail("rolls back"))))
      assert.isUndefined(yield* Login.status("login-0"))
      yield* inFullPool(login)
      assert.lengthOf(yield* sql`SELECT 1 FROM toolscope_mail WHERE session LIKE '%#toolscope-secrets'`, 1)
    }).pipe(
      Effect.provide([
        Runner.postgres(url, { clientOnly: true }),
        PgClient.layer({ url: Redacted.make(url), prepare: false })
      ])
    )
  })
)

it.live("still joins a transaction after the database has restarted", () => {
  const [url, shipped] = [postgres.newDatabase(), [] as Array<number>]
  return Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    yield* Effect.promise(() => postgres.kill().then(postgres.start))
    const start = sql.withTransaction(Ship.start("order-1", 1))
    assert.isTrue(yield* Effect.retry(Effect.delay(start, 200), { times: 20 }))
    yield* awaitShipment("order-1")
  }).pipe(withShop(Runner.postgres(url, { lease: "6 seconds" }), onPostgres(url), shipped))
})

it.live("no commit that stores a request also notifies, so commits that wait for a standby do not queue", () => {
  const url = postgres.newDatabase()
  const requireStandby = (name: string) => {
    postgres.query(url, `ALTER SYSTEM SET synchronous_standby_names = '${name}'`)
    postgres.query(url, "SELECT pg_reload_conf()")
  }
  const waits = `SELECT wait_event FROM pg_stat_activity WHERE wait_event IN ('SyncRep', 'object')`
  const listWaits = Effect.sync(() => postgres.query(url, waits).split("\n"))
  return Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const mayCommit = yield* Latch.make()
    let startedCount = 0
    const place = (order: number) =>
      sql.withTransaction(
        Effect.all([Ship.start(`order-${order}`, order), Effect.sync(() => startedCount++), mayCommit.await])
      )
    const orders = yield* Effect.forkChild(Effect.forEach([1, 2, 3], place, { concurrency: 3 }))
    yield* until(() => startedCount === 3)
    yield* Effect.gen(function* () {
      yield* Effect.acquireRelease(
        Effect.sync(() => requireStandby("absent")),
        () => Effect.sync(() => requireStandby(""))
      )
      yield* Effect.sleep("1 second")
      yield* Effect.forkDetach(Ship.start("order-4", 4))
      yield* mayCommit.open
      assert.deepStrictEqual(yield* poll(listWaits, ({ length }) => length === 4), Array(4).fill("SyncRep"))
      assert.strictEqual(
        postgres.query(url, "SELECT count(*) FROM pg_locks WHERE locktype = 'object' AND mode = 'AccessExclusiveLock'"),
        "0"
      )
    }).pipe(Effect.scoped)
    yield* Fiber.join(orders)
  }).pipe(Effect.provide([Runner.postgres(url, { clientOnly: true }), onPostgres(url)]))
})

it.live("says why a transaction cannot store the request", () => {
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    for (const [statement, why] of [
      ["SET TRANSACTION READ ONLY", "read-only transaction"],
      ["SELECT 1 / 0", "transaction is aborted"]
    ] as const) {
      const start = Effect.andThen(Effect.ignore(sql.unsafe(statement)), Ship.start("order-1", 1))
      assert.include((yield* Effect.flip(sql.withTransaction(start))).message, why)
    }
  }).pipe(withShop(Runner.postgres(url), onPostgres(url), []))
})

it.live("refuses each decision about a job in a transaction, so that a rollback leaves the job as it was", () => {
  const { live, payers } = makeCheckout()
  return Effect.gen(function* () {
    const [sql, { log }] = [yield* SqlClient.SqlClient, yield* Runner.Runner]
    const order = { user: "ada", cents: 500 }
    yield* Effect.flip(Checkout.run("order-1", order))
    const question = (yield* Session.questions(log, "order-1"))[0]!.id
    const calls: ReadonlyArray<readonly [string, Effect.Effect<unknown, unknown, Runner.Runner>]> = [
      ["an answer", Session.answer(log, "order-1", question, true)],
      ["a denial", Session.deny(log, "order-1", question)],
      ["a stop", Session.stop(log, "order-1")],
      ["a stop", Checkout.stop("order-1")],
      ["a retry", Session.retry(log, "order-1")],
      ["a retry", Inbox.retry(log, question)],
      ["the closing of an entry", Inbox.close(log, question, "happened")]
    ]
    for (const [what, call] of calls)
      assert.strictEqual(
        yield* defectOf(sql.withTransaction(call)),
        `Error: ${what} is inside an SQL transaction, whose rollback would not take it back: make this call after withTransaction has returned`
      )
    assert.strictEqual((yield* Checkout.status("order-1"))?._tag, "AwaitsAnswer")

    yield* sql.withTransaction(sql.afterCommit(Effect.orDie(Session.answer(log, "order-1", question, true))))
    yield* Checkout.runToEnd("order-1", order)
    assert.deepStrictEqual(payers, ["ada"])
  }).pipe(onRunner(live), Effect.provide(SqliteClient.layer({ filename: ":memory:" })))
})
