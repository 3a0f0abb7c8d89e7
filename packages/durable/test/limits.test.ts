import { assert, describe, it } from "@effect/vitest"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { Contract, Fanout, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql"
import { chmodSync, mkdtempSync, readdirSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { SqliteLog, SqlLog } from "../src/index.ts"
import { toLogError } from "../src/internal/failure.ts"

const newFile = Effect.sync(() => join(mkdtempSync(join(tmpdir(), "toolscope-log-")), "log.db"))

const order = Plan.effect(Effect.succeed("an order"), Contract.readOnly)

describe("a log", () => {
  it.effect("that a newer version has changed is left alone", () =>
    Effect.gen(function* () {
      const sql = yield* SqlClient.SqlClient
      yield* SqlLog.make()
      yield* sql`INSERT INTO toolscope_migrations ${sql.insert({ migration_id: 7, name: "later" })}`
      const { reason } = yield* Effect.flip(SqlLog.make())
      assert.strictEqual(
        reason.message,
        "the log has schema 7, and this version of Toolscope reads schemas up to 2: update Toolscope"
      )
    }).pipe(Effect.provide(SqliteClient.layer({ filename: ":memory:" })))
  )

  it.effect("can be read without the right to write", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const folder = dirname(file)
      const open = (options?: SqliteLog.Options) => SqliteLog.make(file, options)
      const idsOf = Effect.scoped(
        Effect.map(
          Effect.flatMap(open({ readOnly: true }), ({ sessions }) => sessions),
          (all) => all.map(({ id }) => id)
        )
      )
      writeFileSync(file, "")
      assert.deepStrictEqual(yield* idsOf, [])
      const run = (id: string) => Effect.flatMap(open(), (log) => Session.run(Fanout.run(order), { id, log }))
      yield* Effect.scoped(run("a"))

      chmodSync(file, 0o444)
      chmodSync(folder, 0o555)
      assert.deepStrictEqual(yield* idsOf, ["a"])
      // root may write in spite of that
      assert.deepStrictEqual(readdirSync(folder), ["log.db"])
      const { reason } = yield* Effect.flip(
        Effect.scoped(Effect.flatMap(open({ readOnly: true }), (log) => log.remove("a")))
      )
      assert.strictEqual(reason._tag, "Unavailable")

      chmodSync(folder, 0o755)
      chmodSync(file, 0o644)
      yield* Effect.scoped(
        Effect.andThen(
          run("b"),
          Effect.map(idsOf, (ids) => assert.sameMembers(ids, ["a", "b"]))
        )
      )
    })
  )

  it.effect("in a missing folder fails at once, and names its file", () =>
    Effect.gen(function* () {
      const file = join(yield* newFile, "missing", "log.db")
      assert.include((yield* Effect.flip(SqliteLog.make(file))).message, file)
    })
  )

  it.effect("that has no space for one session still stores the others", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:", { maxBytes: 200_000 })
      const [large, small] = [yield* log.open("large"), yield* log.open("small")]
      large.append("x".repeat(300_000))
      small.append("first")
      yield* small.flush
      assert.strictEqual((yield* Effect.flip(large.flush)).reason._tag, "Full")
      // storing this would leave a gap
      large.append("later")
      small.append("second")
      yield* Effect.all([small.flush, Effect.flip(large.flush)])
      assert.deepStrictEqual([yield* log.read("large"), yield* log.read("small")], [[], ["first", "second"]])
    })
  )

  it.effect("keeps the ticks that its database refuses for a while", () =>
    Effect.gen(function* () {
      const [sql, log] = [yield* SqlClient.SqlClient, yield* SqlLog.make()]
      const [paid, other] = [yield* log.open("paid"), yield* log.open("other")]
      yield* sql`CREATE TRIGGER refuse BEFORE INSERT ON toolscope_ticks BEGIN SELECT RAISE(ABORT, 'not now'); END`
      paid.append("receipt")
      yield* Effect.flip(paid.flush)
      yield* sql`DROP TRIGGER refuse`
      yield* other.flush
      assert.deepStrictEqual(yield* log.read("paid"), ["receipt"])
    }).pipe(Effect.provide(SqliteClient.layer({ filename: ":memory:" })))
  )

  it.effect("whose cipher throws loses no tick", () =>
    Effect.gen(function* () {
      let failures = 0
      const encode = (text: string) => (failures-- > 0 ? assert.fail("the key service is down") : text)
      const log = yield* SqliteLog.make(":memory:", { encryption: { encode, decode: (text) => text } })
      const opened = yield* log.open("trip")
      failures = 1
      opened.append("first")
      yield* Effect.exit(opened.flush)
      opened.append("second")
      yield* opened.flush
      assert.deepStrictEqual(yield* log.read("trip"), ["first", "second"])
      failures = 1
      const { reason } = yield* Effect.flip(log.post("trip", { question: "room", askedAt: 1, reply: { answer: 7 } }))
      assert.strictEqual(reason._tag, "Unavailable")
    })
  )

  it("on a full disk says so, although SQLite calls that an I/O error", () => {
    // SQLITE_IOERR_SHMSIZE: no space for the file beside the log
    const error = Object.assign(new Error("disk I/O error"), { errcode: 4874 })
    assert.strictEqual(toLogError(error).reason._tag, "Full")
  })

  it.effect("that is full ends the program, which continues once there is space", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      let ran = 0
      const large = Plan.effect(
        Effect.sync(() => "x".repeat(100_000 * ++ran)),
        Contract.readOnly
      )
      const program = Effect.all([Fanout.run(large), Fanout.run(large)])
      const run = (options: SqliteLog.Options) =>
        Effect.scoped(Effect.flatMap(SqliteLog.make(file, options), (log) => Session.run(program, { id: "trip", log })))
      const error = yield* Effect.flip(run({ maxBytes: 250_000 }))
      assert.strictEqual(error._tag === "LogError" && error.reason._tag, "Full")
      const values = yield* run({})
      assert.deepStrictEqual(
        values.map(({ length }) => length),
        [100_000, 300_000]
      )
    })
  )
})
