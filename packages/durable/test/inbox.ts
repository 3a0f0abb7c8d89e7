/**
 * The promises of the inbox, for every log in SQL.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, type Log, Plan, Session, Tool } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SqlClient from "effect/sql/SqlClient"
import type * as Layer from "effect/Layer"
import { randomBytes } from "node:crypto"
import { Encryption, SqlLog } from "../src/index.ts"

const parameters = Schema.Struct({ order: Schema.String })
const Refund = Tool.make("refund", { parameters, contract: Contract.irreversible, handler: () => Effect.die("lost") })
const Wire = Tool.make("wire", {
  parameters,
  contract: Contract.irreversible,
  approval: "always",
  handler: () => Effect.void
})

const refund = (log: Log.Log, id: string, order = id) =>
  Effect.ignoreCause(Session.run(Fanout.call(Refund, { order }), { id, log }))
const wire = (log: Log.Log, id: string) => Effect.ignore(Session.run(Fanout.call(Wire, { order: id }), { id, log }))

const sessionsIn = (log: Log.Log, query: Inbox.Query = {}) =>
  Effect.map(Inbox.list(log, { limit: 1_000, ...query }), ({ items }) => items.map(({ session }) => session).sort())

/** Turns a log into one of the releases without an inbox. */
const removeInbox = Effect.gen(function* () {
  const sql = yield* SqlClient.SqlClient
  for (const name of [
    "inbox_tick",
    "inbox_reply",
    "inbox_record",
    "inbox_refusal",
    "inbox_deletion",
    "writes_tick",
    "writes_deletion"
  ])
    yield* sql.unsafe(
      sql.onDialectOrElse({
        pg: () => `DROP FUNCTION toolscope_${name} CASCADE`,
        orElse: () => `DROP TRIGGER toolscope_${name}`
      })
    )
  for (const name of ["", "_sessions", "_fill", "_migrations"]) yield* sql.unsafe(`DROP TABLE toolscope_inbox${name}`)
  yield* sql`ALTER TABLE toolscope_ticks DROP COLUMN quiet`
  for (const name of ["writes", "writes_migrations", "secrets"]) yield* sql.unsafe(`DROP TABLE toolscope_${name}`)
  yield* sql`ALTER TABLE toolscope_ticks DROP COLUMN marks`
})

const rowsOf = (table: string) => SqlClient.SqlClient.use((sql) => sql`SELECT * FROM ${sql(table)}`)

/** `database` makes a client for an empty database. */
export const hasInbox = (name: string, database: () => Layer.Layer<SqlClient.SqlClient, unknown>): void => {
  const test = (title: string, body: () => Generator<Effect.Effect<any, unknown, SqlClient.SqlClient>, void>) =>
    it.live(title, () => Effect.provide(Effect.gen(body), database()))

  describe(name, () => {
    test("lists entries across sessions, page by page and by each filter", function* () {
      const log = yield* SqlLog.make()
      for (const id of ["a.1", "a.2", "ü%.3"]) yield* refund(log, id, `order "${id}"`)
      yield* wire(log, "a.4")
      const { items } = yield* Inbox.list(log)
      const first = yield* Inbox.list(log, { limit: 3 })
      const second = yield* Inbox.list(log, { limit: 3, after: first.next! })
      assert.deepStrictEqual([[...first.items, ...second.items], items.length, second.next], [items, 4, null])
      assert.deepStrictEqual(yield* sessionsIn(log, { kinds: ["approval"] }), ["a.4"])
      assert.deepStrictEqual(yield* sessionsIn(log, { tool: "refund", prefix: "a." }), ["a.1", "a.2"])
      assert.deepStrictEqual(yield* sessionsIn(log, { prefix: "ü%" }), ["ü%.3"])
      assert.deepStrictEqual(yield* sessionsIn(log, { text: 'ORDER "a.2' }), ["a.2"])
      assert.deepStrictEqual(yield* sessionsIn(log, { since: Date.now() + 1 }), [])
      assert.deepStrictEqual(yield* sessionsIn(log, { before: items[0]!.at }), [])
      assert.deepStrictEqual(yield* sessionsIn(log, { kinds: [] }), [])
    })

    test("follows replies, and lets the first of many closings count", function* () {
      const [log, other] = [yield* SqlLog.make(), yield* SqlLog.make()]
      yield* Effect.andThen(refund(log, "a"), wire(log, "b"))
      const [doubt, approval] = (yield* Inbox.list(other)).items.toSorted((a, b) => a.session.localeCompare(b.session))
      yield* Session.deny(other, "b", approval!.question!.id, { by: "Ada" })
      const closings = [log, other, log].map((one, i) => Inbox.close(one, doubt!.id, "happened", { by: `${i}` }))
      const results = yield* Effect.all(closings, { concurrency: 3, mode: "result" })
      const winners = results.flatMap((result, i) => (result._tag === "Success" ? [`${i}`] : []))
      assert.deepStrictEqual([(yield* Inbox.get(log, doubt!.id)).closed!.by], winners)
      assert.deepStrictEqual([yield* sessionsIn(log), yield* sessionsIn(log, { closed: true })], [[], ["a", "b"]])
    })

    test("repeats a failed undo in one of two workers", function* () {
      let undos = 0
      const Hotel = Tool.make("hotel", {
        contract: Contract.make({ effect: "additive" }),
        handler: () => Effect.void,
        compensate: () => (++undos === 1 ? Effect.fail("403") : Effect.void)
      })
      const logs = [yield* SqlLog.make(), yield* SqlLog.make()] as const
      const trip = Plan.atomic(Plan.all([Plan.call(Hotel), Plan.effect(Effect.fail("no"), Contract.readOnly)]))
      yield* Effect.ignore(Session.run(Fanout.run(trip), { id: "a", log: logs[0] }))
      // a second has passed for the workers, whose first round begins at once
      const clock = yield* Effect.clockWith(Effect.succeed)
      const later = Object.assign(Object.create(clock), {
        currentTimeMillisUnsafe: () => Date.now() + 2_000,
        currentTimeMillis: Effect.sync(() => Date.now() + 2_000)
      })
      for (const log of logs) yield* Effect.forkChild(Effect.provideService(Inbox.work(log, [Hotel]), Clock, later))
      while ((yield* sessionsIn(logs[0], { closed: true })).length === 0) yield* Effect.yieldNow
      assert.strictEqual(undos, 2)
    })

    test("marks no session without a question or a loose end, and forgets a deleted one", function* () {
      const log = yield* SqlLog.make()
      yield* Session.run(Fanout.run(Plan.effect(Effect.void, Contract.irreversible)), { id: "quiet", log })
      assert.isEmpty(yield* rowsOf("toolscope_inbox_sessions"))
      yield* refund(log, "a")
      yield* Inbox.close(log, (yield* Inbox.list(log)).items[0]!.id, "happened")
      yield* log.remove("a")
      for (const table of ["toolscope_inbox", "toolscope_inbox_sessions", "toolscope_mail"])
        assert.isEmpty(yield* rowsOf(table))
    })

    test("encrypts its entries and closings", function* () {
      const log = yield* SqlLog.make({ encryption: Encryption.make([randomBytes(32)]) })
      yield* refund(log, "a", "order-1042")
      const [entry] = (yield* Inbox.list(log, { text: "order-1042", tool: "refund" })).items
      yield* Inbox.close(log, entry!.id, "happened", { by: "Grace", note: "see the bank" })
      assert.lengthOf(yield* sessionsIn(log, { closed: true }), 1)
      const rows = [...(yield* rowsOf("toolscope_inbox")), ...(yield* rowsOf("toolscope_mail"))]
      assert.notMatch(rows.flatMap(Object.values).join(), /order-1042|refund|Grace|the bank/)
    })

    test("fills the index of an older log after its start, and continues where it was", function* () {
      const sql = yield* SqlClient.SqlClient
      const first = yield* SqlLog.make()
      yield* Effect.andThen(refund(first, "a"), wire(first, "z"))
      yield* removeInbox
      const others = Array.from({ length: 250 }, (_, i) => ({ id: `m${i}`, owner: 1, host: "", pid: 0 }))
      yield* sql`INSERT INTO toolscope_sessions ${sql.insert([others[0]!, ...others.slice(1)])}`
      assert.deepStrictEqual(yield* sessionsIn(yield* SqlLog.make({ readOnly: true } as {})), ["a", "z"])

      const index = storeOf(yield* SqlLog.make()).inboxIndex!
      assert.isEmpty(yield* rowsOf("toolscope_inbox"))
      assert.isFalse(yield* index.refresh("some"))
      assert.lengthOf(yield* rowsOf("toolscope_inbox"), 1)
      assert.deepStrictEqual(yield* sessionsIn(yield* SqlLog.make({ readOnly: true } as {})), ["a", "z"])
      assert.deepStrictEqual(yield* sessionsIn(yield* SqlLog.make()), ["a", "z"])
      assert.isEmpty(yield* rowsOf("toolscope_inbox_fill"))
    })

    test("finds what a process of an earlier release stores afterwards, also without the right to write", function* () {
      const sql = yield* SqlClient.SqlClient
      const log = yield* SqlLog.make()
      yield* refund(log, "a")
      assert.deepStrictEqual(yield* sessionsIn(log), ["a"])
      yield* sql`INSERT INTO toolscope_sessions (id, owner, host, pid) VALUES ('b', 1, '', 0)`
      yield* sql`INSERT INTO toolscope_ticks (session, seq, time, body, owner) SELECT 'b', seq, time, body, 1 FROM toolscope_ticks`
      assert.deepStrictEqual(yield* sessionsIn(yield* SqlLog.make({ readOnly: true } as {})), ["a", "b"])
      assert.lengthOf(yield* rowsOf("toolscope_inbox"), 1)
      assert.deepStrictEqual(yield* sessionsIn(log), ["a", "b"])
    })
  })
}
