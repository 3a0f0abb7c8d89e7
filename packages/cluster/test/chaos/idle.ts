/**
 * `npm run bench waiting`: what an idle runner sends to PostgreSQL beside 100 and 10,000 waiting jobs, and how late a due job wakes.
 * Each job has booked, and waits for an approval under a timeout. We run one such job, and copy its rows.
 * Then we add 100,000 jobs in a long sleep, likewise. Fails if the statements or the heap grow by more than a fifth.
 */
import { Contract, Fanout, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { startPostgresWith } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"

/** A multiple of the runner's intervals of 1, 5 and 6⅔ seconds. */
const windowSeconds = 20
const dueJobCount = 20
const monthMillis = 30 * 86_400_000
const sleeperCount = 100_000

setFlagsFromString("--expose-gc")
const collectGarbage = runInNewContext("gc") as () => void

await using server = await startPostgresWith(["fsync=on", "shared_preload_libraries=pg_stat_statements"])
const database = server.newDatabase()
const query = (sql: string) => Effect.sync(() => server.query(database, sql))

const contract = Contract.request()
const book = Fanout.call(Tool.make("book", { contract, handler: () => Effect.void }))
const pay = Fanout.call(Tool.make("pay", { contract, approval: "always", handler: () => Effect.void }))
const wokenAt = new Map<string, number>()

const Offer = Program.make("Offer", { input: Schema.Struct({ asks: Schema.Boolean, millis: Schema.Number }) })
const offer = Offer.layer(({ asks, millis }, id) => {
  const orElse = () => Effect.sync(() => void wokenAt.set(id, Date.now()))
  const wait = asks ? Effect.timeoutOrElse(pay, { duration: millis, orElse }) : Effect.sleep(millis)
  return Effect.asVoid(Effect.orDie(Effect.andThen(book, wait)))
})

/** Returns when the job will be due. */
const suspend = (id: string, millis: number) =>
  Effect.map(Effect.flip(Offer.run(id, { asks: true, millis })), ({ reason }) =>
    reason._tag === "Suspended" ? (reason.wakeAt ?? NaN) : NaN
  )

/** The triggers are off, because the copies include the rows of the index. */
const copyJob = (original: string, from: number, to: number) => {
  const tables = ["sessions", "ticks", "mail", "writes", "inbox", "inbox_sessions"].map((name) => `toolscope_${name}`)
  const copy = (table: string) => `
    WITH own AS MATERIALIZED (SELECT to_jsonb(t)::text AS json FROM ${table} t
      WHERE ${table === "toolscope_sessions" ? "id" : "session"} LIKE '${original}%')
    INSERT INTO ${table} SELECT copy.* FROM own, generate_series(${from}, ${to}) n,
      jsonb_populate_record(NULL::${table}, replace(json, '${original}', 'copy-' || n)::jsonb) copy;`
  return query(`SET session_replication_role = replica; ${tables.map(copy).join("")} ANALYZE`)
}

const measureIdleRunner = Effect.gen(function* () {
  yield* Effect.sleep("7 seconds")
  yield* query("SELECT pg_stat_statements_reset()")
  yield* Effect.sleep(windowSeconds * 1_000)
  const sums = yield* query("SELECT SUM(calls), SUM(total_exec_time) FROM pg_stat_statements")
  const [statements = NaN, millis = NaN] = sums.split("|").map((sum) => Math.round((Number(sum) * 60) / windowSeconds))
  return { statements, millis }
})

const measureDelays = Effect.fnUntraced(function* (prefix: string) {
  const ids = Array.from({ length: dueJobCount }, (_, i) => `${prefix}-${i}`)
  const dueTimes = yield* Effect.forEach(ids, (id, i) => suspend(id, 3_000 + i * 130))
  while (!ids.every((id) => wokenAt.has(id))) yield* Effect.sleep(100)
  return ids.map((id, i) => (wokenAt.get(id) ?? NaN) - (dueTimes[i] ?? NaN)).sort((a, b) => a - b)
})

const report = Effect.fnUntraced(function* (name: string) {
  const { millis, statements } = yield* measureIdleRunner
  collectGarbage()
  const megabytes = Math.round(process.memoryUsage().heapUsed / 1e6)
  const delays = yield* Effect.timeout(measureDelays(name), "1 minute")
  console.log(
    `${name}: a heap of ${megabytes} MB; ${statements} statements and ${millis} ms of the database per minute; ` +
      `a due job wakes ${delays[dueJobCount / 2]} ms late (median), at most ${delays.at(-1)} ms`
  )
  return { megabytes, statements }
})

const main = Effect.gen(function* () {
  yield* query("CREATE EXTENSION pg_stat_statements")
  yield* suspend("first-offer", monthMillis)
  const countWakeRows = query("SELECT COUNT(*) FROM toolscope_inbox WHERE state = 'wake'")
  yield* Effect.repeat(Effect.delay(countWakeRows, 500), { until: (count) => count === "1" })
  yield* copyJob("first-offer", 2, 100)
  const few = yield* report("100 jobs wait")
  yield* copyJob("first-offer", 101, 10_000)
  if (Number(yield* countWakeRows) < 10_000) return yield* Effect.die("the index lacks the copies")
  const many = yield* report("10,000 jobs wait")
  yield* Offer.start("first-sleeper", { asks: false, millis: monthMillis })
  const countSleeping = query("SELECT COUNT(*) FROM toolscope_inbox WHERE state = 'wake' AND session = 'first-sleeper'")
  yield* Effect.repeat(Effect.delay(countSleeping, 500), { until: (count) => count === "1" })
  yield* copyJob("first-sleeper", 10_001, 10_000 + sleeperCount)
  const withSleepers = yield* report(`${sleeperCount.toLocaleString("en")} more sleep`)
  const hasGrown = ({ megabytes, statements }: typeof few): boolean =>
    statements > few.statements * 1.2 || megabytes > few.megabytes * 1.2
  process.exitCode = [many, withSleepers].some(hasGrown) ? 1 : 0
})

await Effect.runPromise(Effect.provide(main, Layer.provideMerge(offer, Runner.postgres(database))))
