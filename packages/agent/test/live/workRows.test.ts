/**
 * The contract of the rows of work, for each place that keeps them; and the formats of sessions in both databases.
 */
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import { makeMailEntry } from "@toolscope/core/internal/shared/chats"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { mailboxRows } from "../../src/internal/service/host/mailboxRows.ts"
import { eventually, rowsOf } from "./chats.ts"

const server = await startPostgres()
const pooled = await server.startPooler()
const folder = mkdtempSync(join(tmpdir(), "toolscope-rows-"))
afterAll(async () => {
  rmSync(folder, { recursive: true })
  await server[Symbol.asyncDispose]()
})

const sqlite = (file = join(folder, crypto.randomUUID())) => ({
  open: SqliteLog.make(file),
  execute: (statement: string) => {
    using database = new DatabaseSync(file)
    database.exec(statement)
  }
})
const postgres = (url = server.newDatabase()) => ({
  open: PostgresLog.make(pooled(url)),
  execute: (statement: string) => void server.query(url, statement)
})
const inMailboxes: typeof rowsOf = (log, holder) => mailboxRows(log, "Chat", holder!)

const now = { session: "c", takes: true, dueIn: 0 }

describe.concurrent.each([
  ["SQLite", sqlite, rowsOf],
  ["PgBouncer", postgres, rowsOf],
  ["mailboxes", postgres, inMailboxes]
])("rows in %s", (_, create, openRows) => {
  const two = Effect.map(
    Effect.suspend(() => create().open),
    (log) => [openRows(log, "a"), openRows(log, "b")] as const
  )

  it.live("have one holder, and stay due until its last request is served", () =>
    Effect.gen(function* () {
      const [a, b] = yield* two
      const taken = yield* a.request(now)
      assert.deepInclude(yield* b.request(now), { holder: "a", wanted: taken.wanted + 1 })
      assert.deepStrictEqual(
        [yield* b.take("c"), yield* a.finish(taken), (yield* b.look(0)).due],
        [undefined, false, []]
      )
      yield* a.release(taken, 600_000)
      assert.lengthOf((yield* b.look(0)).due, 1)
      const won = (yield* Effect.all([a.take("c"), b.take("c")], { concurrency: 2 })).filter((row) => row !== undefined)
      assert.deepStrictEqual(
        won.map(({ crashes }) => crashes),
        [0]
      )
      assert.isTrue(yield* (won[0]!.holder === "a" ? a : b).finish(won[0]!))
      assert.isUndefined(yield* a.read("c"))
    })
  )

  it.live("stay out of a look while they are postponed, and lose only the crash that is spared", () =>
    Effect.gen(function* () {
      const [a, b] = yield* two
      yield* a.release({ ...(yield* a.request(now)), crashes: 2 }, 0)
      yield* a.postpone(["c"], 600_000)
      assert.deepInclude(yield* b.look(0), { due: [], overdue: 0 })
      yield* a.postpone(["c"], -5_000)
      assert.isAtLeast((yield* b.look(0)).overdue, 5_000)
      for (let i = 0; i < 2; i++) assert.deepInclude(yield* b.take("c", undefined, 2), { holder: "b", crashes: 1 })
    })
  )

  it.live("end a lease only after a warning that its holder has not answered", () =>
    Effect.gen(function* () {
      const [a, b] = yield* two
      for (const session of ["alive", "dead"]) yield* a.request({ ...now, session })
      yield* Effect.sleep("12 seconds")
      yield* eventually(Effect.map(b.look(0), ({ next }) => next[0]!.dueIn <= 0))
      yield* b.expire([], 0)
      assert.isEmpty((yield* b.look(0)).due)
      yield* a.renew(["alive"])
      yield* b.expire([], 0)
      assert.deepStrictEqual(
        (yield* b.look(0)).due.map(({ crashes, session }) => [session, crashes]),
        [["dead", 1]]
      )
    })
  )
})

const step = Fanout.run(Plan.effect(Effect.void, Contract.irreversible))

describe.each([
  ["SQLite", sqlite],
  ["PgBouncer", postgres]
])("%s", (_, create) => {
  it.live("stores a message with its request, or neither", () =>
    Effect.gen(function* () {
      const log = yield* create().open
      const [rows, message] = [rowsOf(log), makeMailEntry("message 1", "Hi")]
      yield* rows.finish((yield* rows.admit!(now, message))!)
      assert.deepStrictEqual(
        [yield* rows.admit!(now, message), yield* rows.read("c"), yield* log.mail("c")],
        [undefined, undefined, [message]]
      )
    })
  )

  it.live("keeps release 0.4 from a session of ours, and us from a newer one, whose owner continues", () =>
    Effect.gen(function* () {
      const { execute, open } = create()
      const log = yield* open
      const owned = yield* log.open("s")
      assert.throws(
        () => execute("UPDATE toolscope_sessions SET owner = owner + 1, pid = 7"),
        /a newer version of Toolscope/
      )
      execute("UPDATE toolscope_sessions SET format = 99")
      assert.match((yield* Effect.flip(Session.run(step, { id: "s", log }))).message, /session s has format 99/)
      yield* owned.flush
    })
  )
})

it.effect("a session with a tick of a newer format is neither run nor answered, in any log", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    yield* Session.run(step, { id: "s", log })
    const { append, ticks } = yield* log.open("s")
    assert.deepInclude(ticks[0] as object, { format: 2 })
    append({ seq: ticks.length, parts: [], format: 99 })
    assert.match((yield* Effect.flip(Session.run(step, { id: "s", log }))).message, /has format 99/)
    assert.match((yield* Effect.flip(Session.answer(log, "s", "q", true))).message, /has format 99/)
  })
)
