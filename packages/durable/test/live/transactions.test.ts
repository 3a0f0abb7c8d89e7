import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import { SqliteLog, SqlLog } from "@toolscope/durable"
import { Laws } from "@toolscope/testing"
import { Cause, Config, Effect, Exit, Layer, Schema } from "effect"
import { SqlClient } from "effect/sql/SqlClient"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const inTransaction = <A, E, R>(effect: Effect.Effect<A, E, R>) => SqlClient.use((sql) => sql.withTransaction(effect))
const insert = Effect.orDie(SqlClient.use((sql) => sql`INSERT INTO orders VALUES (17)`))
const Save = Tool.make("save", { contract: Contract.irreversible, handler: () => insert })
const inHandler = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Fanout.run(Plan.effect(effect, Contract.make({ effect: "additive", commit: "marked" })))
const stored = Session.run({ id: "order" })

/** Returns the error of the effect, and the number of rows. `log` is the name of a file, or the application's client. */
const outcome = Effect.fnUntraced(function* (
  log: "shop.db" | "log.db" | "client",
  effect: Effect.Effect<unknown, unknown, SqlClient | Log.Current>
) {
  const folder = mkdtempSync(join(tmpdir(), "transactions-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  const layer: Layer.Layer<Log.Current, unknown, SqlClient> =
    log === "client"
      ? Layer.effect(Log.Current, SqlLog.make())
      : SqliteLog.layerConfig(Config.succeed(join(folder, log)))
  return yield* Effect.gen(function* () {
    const sql = yield* SqlClient
    yield* sql`CREATE TABLE orders (id integer)`
    const exit = yield* Effect.exit(effect)
    return `${(yield* sql`SELECT * FROM orders`).length} rows${Exit.isFailure(exit) ? `: ${String(Cause.squash(exit.cause))}` : ""}`
  }).pipe(Effect.provide(Layer.provideMerge(layer, SqliteClient.layer({ filename: join(folder, "shop.db") }))))
})

describe("an SQL transaction", () => {
  const save = inTransaction(Fanout.call(Save))
  const blocked = /^0 rows.*locks the SQLite file of the log/s
  const unseen = /^0 rows.*whose rollback the log would not see.*inside one handler/s
  const works = /^1 rows$/
  const cases: Record<string, readonly [...Parameters<typeof outcome>, RegExp]> = {
    "around a durable program is refused": [
      "shop.db",
      inTransaction(stored(Fanout.call(Save))),
      /^0 rows.*whose rollback the log would not see: call it after withTransaction has returned.*inside one handler/s
    ],
    "around a write of a program is refused": ["log.db", stored(save), unseen],
    "around a write of a tool made of tools is refused": [
      "log.db",
      stored(Fanout.call(Tool.composite("job", { tools: [Save], handler: () => Effect.orDie(save) }))),
      unseen
    ],
    "may start a program after its commit": [
      "shop.db",
      inTransaction(SqlClient.use((sql) => sql.afterCommit(Effect.orDie(Effect.asVoid(stored(Fanout.call(Save))))))),
      works
    ],
    "around a fan-out without a log works": ["shop.db", save, works],
    "inside a handler works": [
      "shop.db",
      stored(Fanout.run(Plan.effect(inTransaction(insert), Contract.irreversible))),
      works
    ],
    "inside a gate works": ["shop.db", stored(inHandler(Commit.run(inTransaction(insert)))), works],
    "around a gate works beside a log in another file": [
      "log.db",
      stored(inHandler(inTransaction(Commit.run(insert)))),
      works
    ],
    "around a gate fails on the log's file": ["shop.db", stored(inHandler(inTransaction(Commit.run(insert)))), blocked],
    "around a child run fails on the log's file": ["shop.db", stored(inHandler(save)), blocked],
    "around a child run fails on the log's client": ["client", stored(inHandler(save)), blocked],
    "around a question fails on the log's file": [
      "shop.db",
      stored(inHandler(inTransaction(Question.ask({ prompt: "Sure?", schema: Schema.Boolean })))),
      blocked
    ]
  }
  for (const [name, [log, effect, expected]] of Object.entries(cases))
    it.live(name, () => Effect.map(outcome(log, effect), (seen) => assert.match(seen, expected)))

  for (const [end, rows, state] of [
    [Effect.void, "1 rows", "committed"],
    [Effect.fail("no"), "0 rows", "unknown"]
  ] as const)
    it.live(`around a gate leaves ${rows}, and its change ${state}`, () =>
      Effect.gen(function* () {
        const program = stored(Effect.ignore(inHandler(inTransaction(Effect.andThen(Commit.run(insert), end)))))
        const judged = Effect.gen(function* () {
          const journal = yield* Session.journal(yield* Log.Current, "order")
          const [closed] = journal.filter((event) => event.type === "fanout.closed")
          assert.strictEqual(closed!.report.calls[0]!.effects[0]!.state, state)
          Laws.expectLaws(journal)
        })
        assert.strictEqual(yield* outcome("log.db", Effect.andThen(program, judged)), rows)
      })
    )
})
