/**
 * `golden/rows/0.11.0.json` has rows of the side tables as that release wrote them, with every name that the core's
 * `log/stored/rows.ts` declares. Never rewrite it: users have such rows.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, expect, it } from "@effect/vitest"
import { Inbox, Session } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import * as SqlClient from "effect/sql/SqlClient"
import * as TestClock from "effect/testing/TestClock"
import { readFileSync } from "node:fs"
import { listUncovered, readFrozenTypes } from "../../core/test/golden/storedLogs.ts"
import { SqlLog } from "../src/index.ts"

type Table = "toolscope_inbox" | "toolscope_writes" | "toolscope_work" | "toolscope_quotas"

const tables: Readonly<Record<Table, ReadonlyArray<Record<string, any>>>> = JSON.parse(
  readFileSync(new URL("golden/rows/0.11.0.json", import.meta.url), "utf8")
)
const entries = tables.toolscope_inbox.map(({ body }) => JSON.parse(body))
const [outageRow] = JSON.parse(
  readFileSync(new URL("golden/rows/0.14.0.json", import.meta.url), "utf8")
).toolscope_inbox
const inMemory = Effect.provide(SqliteClient.layer({ filename: ":memory:" }))

const restore = Effect.fnUntraced(function* (table: Table) {
  const sql = yield* SqlClient.SqlClient
  const log = yield* SqlLog.make()
  yield* storeOf(log).quotas!.prepare
  for (const row of tables[table]) yield* sql`INSERT INTO ${sql(table)} ${sql.insert(row)}`
  return log
})

it("the frozen types of rows have a fixture for every kind and field", () => {
  const names = readFrozenTypes()
  names.find("InboxEntry", [...entries, JSON.parse(outageRow.body)])
  assert.deepStrictEqual([...names.undeclared], [], "users' logs have these names, so the frozen types must keep them")
  // these tables have further columns, which only SQL reads
  names.find(
    "WriteRow",
    tables.toolscope_writes.map((row) => ({ ...row, call: row["id"] }))
  )
  names.find("WorkRow", tables.toolscope_work)
  names.find("QuotaRow", tables.toolscope_quotas)
  // a reader derives `requestId` from the key, and the wait for a signal gets no entry
  assert.deepStrictEqual(listUncovered(names, ["InboxEntry", "WriteRow", "WorkRow", "QuotaRow"]), [
    "InboxEntry.requestId",
    "Question.signal"
  ])
})

describe("the rows of 0.11.0", () => {
  for (const { isBeforeFinal: _, ...entry } of entries)
    it.effect(`give the ${entry.kind} ${entry.id} of the inbox`, () =>
      Effect.gen(function* () {
        const log = yield* restore("toolscope_inbox")
        // later, an entry would pass to a person or expire
        yield* TestClock.setTime(entry.at)
        const { items } = yield* Inbox.list(log, {
          kinds: [entry.kind],
          closed: "closed" in entry,
          review: "review" in entry
        })
        expect(items.find(({ id }) => id === entry.id)).toMatchObject(entry)
      }).pipe(inMemory)
    )

  it.effect("give the writes in doubt", () =>
    Effect.gen(function* () {
      const index = storeOf(yield* restore("toolscope_writes")).writes!
      const { hash, id } = tables.toolscope_writes[0]!
      assert.deepStrictEqual(yield* index.open([hash], "other"), [
        { session: "order", call: id, state: "troubled", seq: 1 }
      ])
    }).pipe(inMemory)
  )

  it.effect("give the work of a chat service", () =>
    Effect.gen(function* () {
      const openRows = storeOf(yield* restore("toolscope_work")).openWorkRows!
      const { served, wanted } = tables.toolscope_work[0]!
      const expected = { session: "order", holder: "holder", wanted, served, crashes: 0, failures: 0 }
      assert.deepStrictEqual(yield* openRows("chat", "other").read("order"), expected)
    }).pipe(inMemory)
  )

  it.effect("give the amounts of a quota", () =>
    Effect.gen(function* () {
      const rows = yield* storeOf(yield* restore("toolscope_quotas")).quotas!.read(["ada"])
      expect(rows).toMatchObject([{ id: "ada", unit: "usd", used: 0.5, reserved: 0.25 }])
    }).pipe(inMemory)
  )
})

it.effect("the row of a waiting job of 0.13.0 makes that job due, and shows in no list", () =>
  Effect.gen(function* () {
    const [row] = JSON.parse(readFileSync(new URL("golden/rows/0.13.0.json", import.meta.url), "utf8")).toolscope_inbox
    const sql = yield* SqlClient.SqlClient
    const log = yield* SqlLog.make()
    yield* sql`INSERT INTO toolscope_inbox ${sql.insert(row)}`
    yield* TestClock.setTime(row.due - 1)
    assert.deepStrictEqual(yield* Session.due(log), [])
    yield* TestClock.setTime(row.due)
    assert.deepStrictEqual(yield* Session.due(log), ["offer"])
    assert.deepStrictEqual((yield* Inbox.list(log, { kinds: ["stalled"], review: true })).items, [])
  }).pipe(inMemory)
)

it.effect("the row of a job of 0.14.0 that waits for a service names its outage", () =>
  Effect.gen(function* () {
    const sql = yield* SqlClient.SqlClient
    const log = yield* SqlLog.make()
    yield* sql`INSERT INTO toolscope_inbox ${sql.insert(outageRow)}`
    yield* TestClock.setTime(outageRow.at)
    expect((yield* Inbox.list(log)).items).toMatchObject([{ session: "order", outage: "price" }])
  }).pipe(inMemory)
)
