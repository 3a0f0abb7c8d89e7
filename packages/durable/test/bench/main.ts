/**
 * `npm run bench durable [-- --json] [-- --check]`: what a stored call costs. First beside bare transactions that write the same rows, one after the
 * other. Then with many sessions at once, which share transactions. Then a page of the inbox. With `--check` it exits 1 if a call exceeds its limit.
 */
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync, statSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { startPostgresWith } from "../postgres.ts"
import { inboxPages } from "./inbox.ts"

const { values: flags } = parseArgs({
  options: { json: { type: "boolean", default: false }, check: { type: "boolean", default: false } }
})
/** A call beside its bare transactions: the usual figure, and a margin. */
const limit = 4.5
const rounds = 9
/** Compilers need some thousand calls before they have seen everything. */
const warmUps = 8
const calls = 200

const order = Plan.effect(
  Effect.promise(() => Promise.resolve("an order")),
  Contract.idempotent
)
/** Each call is a fan-out of its own, so each waits for the log. */
const oneByOne = Effect.forEach(Array.from({ length: calls }), () => Fanout.run(order), { discard: true })
const all = Plan.all(Array.from({ length: 5 }, () => order))

const run = (log: Log.Log, id: string, program: Effect.Effect<unknown, unknown>) =>
  Effect.runPromise(Session.run(program, { id, log }))

const timeOf = async (work: () => unknown): Promise<number> => {
  const started = performance.now()
  await work()
  return performance.now() - started
}

/** The rows of a session, as its log stores them: those of one transaction together. */
const transactionsOf = async (program: Effect.Effect<unknown, unknown>) => {
  const transactions: Array<ReadonlyArray<string>> = []
  let rows: Array<string> = []
  const memory = Log.memory()
  const log: Log.Log = {
    ...memory,
    open: (id) =>
      Effect.map(memory.open(id), (opened) => ({
        ...opened,
        append: (tick) => {
          rows.push(JSON.stringify(tick))
          opened.append(tick)
        },
        flush: Effect.suspend(() => {
          if (rows.length > 0) transactions.push(rows)
          rows = []
          return opened.flush
        })
      }))
  }
  await run(log, "rows", program)
  return transactions
}

const folder = mkdtempSync(join(tmpdir(), "toolscope-bench-"))
await using postgres = await startPostgresWith(["fsync=on"])
try {
  const transactions = await transactionsOf(oneByOne)
  using bare = new DatabaseSync(join(folder, "bare.db"))
  bare.exec("PRAGMA journal_mode = WAL; CREATE TABLE ticks (session, seq, time, body, PRIMARY KEY (session, seq))")
  const insert = bare.prepare("INSERT INTO ticks VALUES (?, ?, ?, ?)")
  const writeBare = (session: string) => {
    let seq = 0
    for (const rows of transactions) {
      bare.exec("BEGIN")
      for (const row of rows) insert.run(session, seq++, Date.now(), row)
      bare.exec("COMMIT")
    }
  }
  const file = join(folder, "log.db")
  const ratios: Array<number> = []
  const times: Array<number> = []
  await Effect.runPromise(
    Effect.scoped(
      Effect.flatMap(SqliteLog.make(file), (log) =>
        Effect.promise(async () => {
          for (let round = -warmUps; round < rounds; round++) {
            const [own, beside] = [() => run(log, `s${round}`, oneByOne), () => writeBare(`s${round}`)]
            const [first, second] = round % 2 === 0 ? [own, beside] : [beside, own]
            const [a, b] = [await timeOf(first), await timeOf(second)]
            const [stored, written] = round % 2 === 0 ? [a, b] : [b, a]
            if (round < 0) continue
            ratios.push(stored / written)
            times.push(stored / calls)
          }
        })
      )
    )
  )
  const median = (numbers: ReadonlyArray<number>) => [...numbers].sort((a, b) => a - b)[numbers.length >> 1]!
  const rows = transactions.flat()

  /** Sessions of five calls, `concurrency` at a time. */
  const sessionsPerSecond = (open: ReturnType<typeof SqliteLog.make>, sessions: number, concurrency: number) =>
    Effect.runPromise(
      Effect.scoped(
        Effect.flatMap(open, (log) =>
          Effect.promise(async () => {
            const one = (id: number) => Session.run(Fanout.run(all), { id: `many-${id}`, log })
            const many = Effect.forEach(
              Array.from({ length: sessions }, (_, id) => id),
              one,
              { concurrency }
            )
            return sessions / ((await timeOf(() => Effect.runPromise(many))) / 1_000)
          })
        )
      )
    )
  const rates = []
  for (const atOnce of [1, 32, 100]) {
    const sessions = atOnce === 1 ? 500 : 2_000
    const sqlite = await sessionsPerSecond(SqliteLog.make(join(folder, `many-${atOnce}.db`)), sessions, atOnce)
    const server = await sessionsPerSecond(PostgresLog.make(postgres.newDatabase()), sessions, atOnce)
    rates.push({ atOnce, sqlite, postgres: server })
  }
  const result = {
    call: {
      millis: median(times),
      besideBare: median(ratios),
      transactions: transactions.length / calls,
      rows: rows.length / calls,
      bytes: rows.reduce((sum, row) => sum + row.length, 0) / calls,
      bytesInFile: statSync(file).size / calls / (rounds + warmUps)
    },
    sessionsPerSecond: rates,
    inboxPageMillis: await inboxPages(folder, postgres)
  }
  const pages = ({ few, many }: { readonly few: number; readonly many: number }) =>
    `${few.toFixed(2)} and ${many.toFixed(2)} ms`
  const { call, inboxPageMillis: inbox } = result
  const many = rates.map(
    ({ atOnce, postgres, sqlite }) =>
      `sessions of 5 calls each second, ${atOnce} at a time: ${Math.round(sqlite)} on SQLite, ${Math.round(postgres)} on PostgreSQL`
  )
  console.log(
    flags.json
      ? JSON.stringify(result, null, 2)
      : `a stored call takes ${call.millis.toFixed(2)} ms, ${call.besideBare.toFixed(2)} times a bare transaction of its rows (at most ${limit})
it writes ${call.rows.toFixed(1)} rows in ${call.transactions.toFixed(1)} transactions: ${Math.round(call.bytes)} bytes, ${Math.round(call.bytesInFile)} in the file
${many.join("\n")}
a page of the inbox among 100 and 100,000 sessions: ${pages(inbox.sqlite)} on SQLite, ${pages(inbox.postgres)} on PostgreSQL`
  )
  if (flags.check && call.besideBare > limit) process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
