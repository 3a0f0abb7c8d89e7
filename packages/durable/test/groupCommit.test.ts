import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, type Log, Plan, Session } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { SqlClient } from "effect/sql"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { vi } from "vitest"
import { SqliteLog, SqlLog } from "../src/index.ts"

/** Like the system's clock, this one moves while the database works. */
const withMovingClock = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Clock.clockWith((clock) => {
    let nanos = 0n
    const moving = Object.create(clock, { monotonicTimeNanosUnsafe: { value: () => nanos++ } })
    return Effect.provideService(effect, Clock.Clock, moving)
  })

/** Each transaction ends with a frame of the write-ahead log that gives the size of the database. */
const transactionsIn = (file: string) => {
  const wal = readFileSync(`${file}-wal`)
  let count = 0
  for (let at = 32; at < wal.length; at += 24 + wal.readUInt32BE(8)) if (wal.readUInt32BE(at + 4) > 0) count++
  return count
}

const onDisk = Effect.gen(function* () {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-log-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  const filename = join(folder, "log.db")
  const client = yield* Layer.build(SqliteClient.layer({ filename }))
  const [sql, log] = yield* Effect.provideContext(Effect.all([SqlClient.SqlClient, SqlLog.make()]), client)
  yield* sql`PRAGMA wal_autocheckpoint = 0`
  const counted = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.suspend(() => {
      const before = transactionsIn(filename)
      return Effect.map(effect, (value) => ({ value, transactions: transactionsIn(filename) - before }))
    })
  return { sql, log, counted, reader: yield* SqliteLog.make(filename, { readOnly: true }) }
})

const write = (opened: Log.Opened, tick: string) => Effect.suspend(() => (opened.append(tick), opened.flush))

/** Opens sessions in a log that another session has just written to. */
const busy = (log: Log.Log, ids: ReadonlyArray<string>) =>
  Effect.andThen(
    Effect.flatMap(log.open("earlier"), (opened) => write(opened, "tick")),
    Effect.forEach(ids, (id) => log.open(id))
  )

const ids = Array.from({ length: 32 }, (_, i) => `s${i}`)
const atOnce = { concurrency: "unbounded" } as const
const endsAtOnce = (effect: Effect.Effect<unknown, unknown>) =>
  Effect.map(Effect.forkChild(effect, { startImmediately: true }), (fiber) => fiber.pollUnsafe()?._tag === "Success")

describe("sessions that write to SQLite at once", () => {
  it.effect("share one transaction, and none continues before another connection can read its tick", () =>
    Effect.gen(function* () {
      const { counted, log, reader } = yield* onDisk
      const sessions = yield* busy(log, ids)
      const { transactions, value } = yield* counted(
        Effect.forEach(ids, (id, i) => Effect.andThen(write(sessions[i]!, id), reader.read(id)), atOnce)
      )
      assert.deepStrictEqual(
        value,
        ids.map((id) => [id])
      )
      assert.strictEqual(transactions, 1)
    }).pipe(withMovingClock)
  )

  it.effect("need fewer transactions than they make calls", () =>
    Effect.gen(function* () {
      const { counted, log } = yield* onDisk
      const call = Fanout.run(
        Plan.effect(
          Effect.promise(() => Promise.resolve("paid")),
          Contract.irreversible
        )
      )
      const run = (id: string) => Session.run(Effect.all([call, call, call]), { id, log })
      assert.isAbove((yield* counted(run("alone"))).transactions, 2 * 3)
      assert.isBelow((yield* counted(Effect.forEach(ids, run, atOnce))).transactions, 3 * ids.length)
    }).pipe(withMovingClock)
  )

  it.effect.each(["Replaced", "Unavailable", "Full"])("are stored although the write of one is %s", (reason) =>
    Effect.gen(function* () {
      const { log, reader, sql } = yield* onDisk
      const three = ["before", "refused", "after"]
      const sessions = yield* busy(log, three)
      if (reason === "Replaced") yield* log.open("refused")
      else if (reason === "Full") yield* sql`PRAGMA max_page_count = 60`
      else
        yield* sql`CREATE TRIGGER refuse BEFORE INSERT ON toolscope_ticks WHEN NEW.session = 'refused'
          BEGIN SELECT RAISE(ABORT, 'no'); END`
      const ticks = ["small", "x".repeat(500_000), "small"]
      const ends = yield* Effect.forEach(
        sessions,
        (opened, i) =>
          Effect.match(write(opened, ticks[i]!), { onSuccess: () => "stored", onFailure: ({ reason }) => reason._tag }),
        atOnce
      )
      assert.deepStrictEqual(ends, ["stored", reason, "stored"])
      assert.deepStrictEqual(yield* Effect.forEach(three, (id) => reader.read(id)), [["small"], [], ["small"]])
    }).pipe(withMovingClock)
  )

  it.effect("store their ticks even if they are interrupted while they wait for each other", () =>
    Effect.gen(function* () {
      const { log, reader } = yield* onDisk
      const sessions = yield* busy(log, ["a", "b"])
      const fibers = yield* Effect.forEach(sessions, (opened) =>
        Effect.forkChild(write(opened, "tick"), { startImmediately: true })
      )
      assert.deepStrictEqual(yield* reader.read("a"), [])
      yield* Fiber.interruptAll(fibers)
      assert.deepStrictEqual([yield* reader.read("a"), yield* reader.read("b")], [["tick"], ["tick"]])
    }).pipe(withMovingClock)
  )

  it.effect("fail if the log closes while they wait", () =>
    Effect.gen(function* () {
      const fiber = yield* Effect.scoped(
        Effect.gen(function* () {
          const [opened] = yield* busy(yield* SqliteLog.make(":memory:"), ["a"])
          return yield* Effect.forkChild(write(opened!, "tick"), { startImmediately: true })
        })
      )
      assert.strictEqual((yield* Effect.flip(Fiber.join(fiber))).reason._tag, "Unavailable")
    }).pipe(withMovingClock)
  )
})

describe("a write to SQLite waits for no other session", () => {
  const inTurns = Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const sessions = yield* busy(log, ["a", "b"])
    for (const opened of sessions) assert.isTrue(yield* endsAtOnce(write(opened, "tick")))
  })

  it.effect("if its session is alone", () =>
    Effect.gen(function* () {
      const opened = yield* (yield* SqliteLog.make(":memory:")).open("alone")
      for (const tick of ["first", "second"]) assert.isTrue(yield* endsAtOnce(write(opened, tick)))
    }).pipe(withMovingClock)
  )

  it.effect("under a TestClock", () => inTurns)

  it("under fake timers", async ({ onTestFinished }) => {
    onTestFinished(() => void vi.useRealTimers())
    vi.useFakeTimers()
    assert.deepStrictEqual(await Effect.runPromiseExit(Effect.scoped(inTurns)), Exit.void)
  })
})
