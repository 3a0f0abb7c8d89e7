/**
 * Open scopes in an SQL log: their signs of life, and their entries beside a process of release 0.7.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, it } from "@effect/vitest"
import { Inbox, type Log, Session } from "@toolscope/core"
import { Encryption, SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql/SqlClient"
import { listAll, makeShop } from "../../core/test/inbox/checkout.ts"

const inMemory = <A, E>(effect: Effect.Effect<A, E, SqlClient>) =>
  Effect.provide(effect, SqliteClient.layer({ filename: ":memory:" }))

/** Virtual time does not move the clock of the database. */
const silence = SqlClient.use((sql) => sql`UPDATE toolscope_writes SET alive = 0`)
const reviews = (log: Log.Log) => Effect.map(listAll(log), (entries) => entries.map(({ review }) => review))

it.live.each(["plain", "encrypted"])(
  "keeps the entries for review from release 0.7, and restores them after it, in a %s log",
  (kind) =>
    Effect.gen(function* () {
      const sql = yield* SqlClient
      const log = yield* SqlLog.make(kind === "plain" ? {} : { encryption: Encryption.make([Buffer.alloc(32, 7)]) })
      const { checkout, rooms, tools } = makeShop()
      for (const id of ["first", "second"]) yield* Session.run(checkout(), { id, log })
      yield* Effect.timeoutOption(
        Session.run(checkout(Effect.never), { id: "left", log, onInterrupt: "handOver" }),
        1_000
      )
      yield* silence
      const seenBy07 = sql`SELECT kind FROM toolscope_inbox WHERE state IN ('open', 'closed') OR (keeper = '' AND due IS NOT NULL)`
      assert.deepStrictEqual([yield* reviews(log), yield* seenBy07], [["doubled", "unfinished"], []])

      // that release indexes these sessions without any entry
      yield* sql`DELETE FROM toolscope_inbox`
      const [doubled, unfinished] = yield* listAll(log)
      yield* Inbox.close(log, doubled!.id, "kept")
      yield* Inbox.close(log, unfinished!.id, "notHappened")
      yield* Effect.timeoutOption(Inbox.work(log, tools), "5 seconds")
      assert.deepStrictEqual([rooms.size, yield* reviews(log), yield* seenBy07], [2, [], [{ kind: "undo" }]])
      assert.deepStrictEqual(yield* sql`SELECT id FROM toolscope_sessions WHERE format > 3`, [{ id: "left" }])
      const stored = yield* sql`SELECT body FROM toolscope_ticks UNION ALL SELECT body FROM toolscope_inbox`
      assert.strictEqual(JSON.stringify(stored).includes("oslo"), kind === "plain")
    }).pipe(inMemory)
)

it.live("doubles the pauses between the signs of an idle scope, and takes back the entry of one that was late", () =>
  Effect.gen(function* () {
    const [sql, log] = [yield* SqlClient, yield* SqlLog.make()]
    const writes = Effect.map(sql<{ readonly count: number }>`SELECT total_changes() AS count`, ([row]) => row!.count)
    yield* Effect.forkChild(Session.run(makeShop().checkout(Effect.never), { id: "s", log }))
    const before = yield* Effect.delay(writes, "1 second")
    // after 10, 30, 70, 150 and 310 seconds
    assert.strictEqual((yield* Effect.delay(writes, "10 minutes")) - before, 5)
    yield* silence
    assert.deepStrictEqual(yield* reviews(log), ["unfinished"])
    assert.isEmpty(yield* Effect.delay(reviews(log), "1 minute"))
  }).pipe(inMemory)
)
