/** Times a service's calls of a `Program`, beside few and beside many stored jobs. SQL copies those from one real job. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { Program, Runner } from "@toolscope/cluster"
import { Signal } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RateLimiter from "effect/persistence/RateLimiter"
import * as Redacted from "effect/Redacted"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import assert from "node:assert"
import { execFile } from "node:child_process"
import { mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { spread } from "../measure.ts"
import { numbersBelow } from "./feature.ts"

const Go = Signal.make("go", Schema.Void)
const Input = Schema.Struct({ user: Schema.String, waits: Schema.Boolean })
const Order = Program.make("Order", { input: Input })
const Keyed = Program.make("Keyed", { input: Schema.Int, key: String })
const Tick = Program.make("Tick", { input: Schema.Void })

const programs = Layer.mergeAll(
  Order.layer(({ waits }) => (waits ? Effect.orDie(Go.await) : Effect.void), { owner: ({ user }) => user }),
  Keyed.layer(() => Effect.void),
  Layer.provide(RateLimiter.layer, Runner.layerRateLimits)
)

const pageSize = 50

const copyJob = Effect.fnUntraced(function* (count: number) {
  const sql = yield* SqlClient
  const copies = `(WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${count})
    SELECT 'copy ' || n AS copy FROM numbers) AS copies`
  const statements = [
    `INSERT INTO toolscope_sessions (id, owner, host, pid) SELECT copy, 1, '', 0 FROM ${copies}`,
    `INSERT INTO toolscope_ticks (session, seq, time, body, owner, quiet)
      SELECT copy, seq, time, body, 1, 1 FROM ${copies}, toolscope_ticks WHERE session = 'original'`,
    `INSERT INTO toolscope_mail (session, question, asked, body) SELECT replace(session, 'original', copy), question, asked, body
      FROM ${copies}, toolscope_mail WHERE session IN ('original', 'original#toolscope-program')`,
    `UPDATE toolscope_jobs SET indexed = changed, program = 'Order', status = 'Succeeded', owner = session WHERE session LIKE 'copy %'`
  ]
  yield* sql.withTransaction(Effect.forEach(statements, (text) => sql.unsafe(text)))
  // PostgreSQL does this by itself while a table grows
  yield* sql.onDialectOrElse({ pg: () => sql`VACUUM ANALYZE`, orElse: () => Effect.void })
})

const expectPage = (options: Program.ListOptions) =>
  Effect.map(Order.list(options), ({ items }) => assert.strictEqual(items.length, pageSize))

const runCommand = (...words: ReadonlyArray<string>) =>
  Effect.promise(() =>
    promisify(execFile)(process.execPath, [join(import.meta.dirname, "../../../cli/dist/bin.js"), ...words])
  )

/** The jobs of Ada are the oldest, and wait, so a list that scans finds them last. */
const listOperations = (target: string, isPostgres: boolean) => {
  const input = { user: "bob", waits: false }
  const listByCommand = (...filter: ReadonlyArray<string>) =>
    Effect.map(
      runCommand("sessions", "list", "--log", target, "--program", "Order", "--limit", `${pageSize}`, ...filter),
      ({ stdout }) => assert(stdout.split("\n").length > pageSize)
    )
  return {
    "list: the newest page": () => expectPage({}),
    "list: a page of waiting jobs": () => expectPage({ status: "AwaitsSignal" }),
    "list: a page of one owner": () => expectPage({ owner: "ada" }),
    "command: the newest page": () => listByCommand(),
    "command: a page of one owner's waiting jobs": () => listByCommand("--owner", "ada", "--status", "AwaitsSignal"),
    "events: a finished job": () => Stream.runDrain(Order.events("original")),
    "a token of a shared rate limit": () =>
      RateLimiter.RateLimiter.use((limiter) => limiter.consume({ key: "crm", limit: 1_000, window: "1 minute" })),
    start: (i: number) => Order.start(`started ${i}`, input),
    ...(isPostgres && {
      "start: in a transaction": (i: number) =>
        SqlClient.use((sql) => sql.withTransaction(Order.start(`committed ${i}`, input)))
    }),
    "run: under a key": (i: number) => Keyed.run(`keyed ${i}`, i),
    "a signal": (i: number) => Runner.Runner.use(({ log }) => Go.send(log, `waits ${i}`, undefined, { id: "1" })),
    stop: (i: number) => Effect.map(Order.stop(`waits ${pageSize - 1 - i}`), assert.ok)
  }
}

const rounds = 7

/** How long after its time the job of a schedule runs. */
const measureSchedule = Effect.gen(function* () {
  const delays: Array<number> = []
  const record = (id: string) => Effect.sync(() => void delays.push(Date.now() - Date.parse(id.slice("Tick/".length))))
  yield* Layer.build(
    Layer.merge(
      Tick.layer((_, id) => record(id)),
      Tick.schedule("* * * * * *")
    )
  )
  yield* Effect.repeat(Effect.void, { until: () => delays.length >= rounds, schedule: Schedule.spaced(100) })
  return spread(delays).median
})

/** Returns the median milliseconds of each operation. `postgres` is the URL of a server on which we may create a database. */
export const measureService = Effect.fnUntraced(function* (jobCount: number, postgres: string | undefined) {
  const folder = yield* Effect.acquireDisposable(
    Effect.sync(() => mkdtempDisposableSync(join(tmpdir(), "toolscope-bench-")))
  )
  const target = postgres === undefined ? join(folder.path, "log.db") : yield* createDatabase(postgres)
  const storage: Layer.Layer<Runner.Runner | SqlClient, unknown> =
    postgres === undefined
      ? Layer.merge(Runner.sqlite(target), SqliteClient.layer({ filename: target }))
      : Layer.merge(Runner.postgres(target), PgClient.layer({ url: Redacted.make(target) }))
  const measure = Effect.gen(function* () {
    for (const i of numbersBelow(pageSize)) yield* Effect.flip(Order.run(`waits ${i}`, { user: "ada", waits: true }))
    yield* Order.run("original", { user: "bob", waits: false })
    yield* copyJob(jobCount - pageSize - 1)
    // the runner indexes the real jobs
    yield* Effect.sleep("3 seconds")
    const millis = new Map<string, number>()
    for (const [name, operation] of Object.entries(listOperations(target, postgres !== undefined))) {
      const samples: Array<number> = []
      for (const i of numbersBelow(rounds)) {
        const startedAt = performance.now()
        yield* operation(i)
        samples.push(performance.now() - startedAt)
      }
      millis.set(name, spread(samples).median)
    }
    return millis.set("schedule: from a time to its job", yield* measureSchedule)
  })
  return yield* Effect.provide(Effect.scoped(measure), Layer.provideMerge(programs, storage))
}, Effect.scoped)

/** Returns the URL of a new database on that server, which is dropped when the scope closes. */
const createDatabase = (server: string) => {
  const name = `toolscope_bench_${process.pid}`
  const execute = (text: string) =>
    Effect.orDie(
      Effect.provide(
        SqlClient.use((sql) => sql.unsafe(text)),
        PgClient.layer({ url: Redacted.make(server) })
      )
    )
  const url = Object.assign(new URL(server), { pathname: `/${name}` }).href
  return Effect.as(
    Effect.acquireRelease(execute(`CREATE DATABASE ${name}`), () => execute(`DROP DATABASE ${name} (FORCE)`)),
    url
  )
}
