/**
 * Checkouts in an SQL log: entries that release 0.9 has dropped, deleted requests, and a reader with an outdated key.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Commit, Contract, Fanout, Inbox, type Log, Session, Tool } from "@toolscope/core"
import { Encryption, SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql/SqlClient"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { listAll, trip } from "../../core/test/inbox/checkout.ts"
import { makeHotel, request } from "../../core/test/inbox/hotel.ts"
import { withSeededIds } from "../../core/test/seeded.ts"

const inMemory = <A, E>(effect: Effect.Effect<A, E, SqlClient>) =>
  Effect.provide(effect, SqliteClient.layer({ filename: ":memory:" }))

const golden = (name: string) => join(import.meta.dirname, "golden", "rooms", name)

const closeFirst = (log: Log.Log, as: "happened" | "notHappened" | "kept", kind: Inbox.Entry["kind"]) =>
  Effect.flatMap(Inbox.list(log, { kinds: [kind] }), ({ items }) => Inbox.close(log, items[0]!.id, as))

const sessionsOf = (log: Log.Log) => Effect.map(listAll(log), (entries) => entries.map(({ session }) => session))

describe("a second room for one payment", () => {
  // `dropped` had an open entry, which a list of 0.9 has closed. `unlisted` ran on 0.9, and `clicked` is a plain double click.
  it.live("gets its entry back after release 0.9, and can be closed", () =>
    Effect.gen(function* () {
      const sql = yield* SqlClient
      for (const line of readFileSync(golden("0.9.0.sql"), "utf8").trimEnd().split("\n")) yield* sql.unsafe(line)
      const log = yield* SqlLog.make()
      const entries = yield* listAll(log)
      assert.sameMembers(yield* sessionsOf(log), ["dropped", "unlisted"])
      assert.lengthOf(yield* sql`SELECT 1 FROM toolscope_writes WHERE session = 'clicked' AND id = 'suspect'`, 0)
      for (const { id } of entries)
        assert.strictEqual((yield* Inbox.close(log, id, "notHappened")).closed?.as, "notHappened")
      assert.isEmpty(yield* listAll(log))
      // a room that was removed can be booked again
      const { book, rooms } = makeHotel()
      yield* request(log, "again", book("double"))
      assert.deepStrictEqual([...rooms], ["double"])
    }).pipe(inMemory)
  )

  it.live("keeps its entry while release 0.9 indexes the log, and after the first request is deleted", () =>
    Effect.gen(function* () {
      const [sql, log, { checkout }] = [yield* SqlClient, yield* SqlLog.make(), makeHotel()]
      yield* listAll(log)
      yield* request(log, "first", checkout(["single"]))
      yield* request(log, "second", checkout(["double"]))
      yield* log.remove("first")
      assert.deepStrictEqual(yield* sessionsOf(log), ["second"])
      yield* sql`DELETE FROM toolscope_inbox WHERE state = 'review'`
      yield* sql`UPDATE toolscope_inbox SET kind = '' WHERE id = 'stamp'`
      assert.deepStrictEqual(yield* sessionsOf(log), ["second"])
    }).pipe(inMemory)
  )
})

describe("a request that waits with a shared room, while the first request is deleted", () => {
  it.live.each([
    ["pays if the room stands", "kept", 1],
    ["pays for no room that was removed", "notHappened", 0],
    ["pays for no trip of which a room was removed", "notHappened", 0]
  ] as const)("%s", ([title, as, charged]) =>
    Effect.gen(function* () {
      const [log, { book, charges, Pay }] = [yield* SqlLog.make(), makeHotel({ faults: [503] })]
      const Trip = Tool.make("trip", {
        parameters: Pay.parameters,
        contract: Contract.once(["trip"], { commit: "marked" }),
        handler: () => Effect.forEach(["single", "double"], () => Commit.run(Effect.void), { discard: true }),
        compensate: () => Effect.void
      })
      const booking: Effect.Effect<unknown, Error> = title.includes("trip") ? Fanout.call(Trip, trip) : book("single")
      const job = (pause: number) =>
        Fanout.atomic(Effect.andThen(booking, Effect.delay(Fanout.call(Pay, trip, { final: true }), pause)))
      yield* request(log, "first", job(0))
      yield* closeFirst(log, "notHappened", "doubt")
      const second = Session.run(job(60_000), { id: "second", log, onInterrupt: "handOver" })
      yield* Effect.timeoutOption(second, "1 second")
      yield* closeFirst(log, as, "undo")
      yield* log.remove("first")
      yield* Effect.ignore(second)
      assert.lengthOf(charges, charged)
    }).pipe(inMemory)
  )
})

describe("a list with the old key in front", () => {
  const [old, current] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)]
  const open = (...keys: [Buffer, ...Array<Buffer>]) => SqlLog.make({ encryption: Encryption.make(keys) })
  const look = Effect.flatMap(
    SqlLog.make({ encryption: Encryption.make([old, current]), isVisitor: true } as {}),
    listAll
  )

  it.live("finds a room paid, and its session does not need that key", () =>
    Effect.gen(function* () {
      const [log, { checkout }] = [yield* open(current, old), makeHotel({ faults: [503] })]
      yield* request(log, "first", checkout(["single"]))
      yield* closeFirst(log, "notHappened", "doubt")
      yield* request(log, "second", checkout(["single"]))
      assert.isEmpty(yield* look)
      const later = yield* open(current)
      const { items } = yield* Inbox.list(later, { session: "first", kinds: ["undo"], closed: true })
      assert.deepStrictEqual(
        [items[0]!.closed?.as, yield* request(later, "third", checkout(["single"]))],
        ["kept", "ok"]
      )
    }).pipe(inMemory)
  )

  it.live("raises a quiet payment, and then keeps the room whose undo has failed", () =>
    Effect.gen(function* () {
      const log = yield* open(current, old)
      const { book, checkout } = makeHotel({ faults: [503], hasProbe: true, canCancel: false })
      yield* request(log, "first", checkout(["single"]))
      assert.isNotEmpty(yield* Effect.delay(look, "2 minutes"))
      yield* closeFirst(yield* open(current), "happened", "doubt")
      assert.isEmpty(yield* look)
      const later = yield* open(current)
      assert.isEmpty(yield* listAll(later))
      assert.include(yield* request(later, "second", book("single")), "the same write has already")
    }).pipe(inMemory)
  )
})

it.live("a room that a later payment needs has a record of version 1", () =>
  Effect.gen(function* () {
    vi.setSystemTime(0)
    const [sql, log, { checkout, payAlone }] = [yield* SqlClient, yield* SqlLog.make(), makeHotel({ faults: [503] })]
    yield* request(log, "first", checkout(["single"]))
    yield* closeFirst(log, "notHappened", "doubt")
    yield* request(log, "second", payAlone)
    yield* listAll(log)
    const records = yield* sql`SELECT session, question, body FROM toolscope_mail WHERE question LIKE 'needed %'`
    yield* Effect.promise(() => expect(JSON.stringify(records) + "\n").toMatchFileSnapshot(golden("needed-1.json")))
  }).pipe(withSeededIds("golden"), inMemory)
)
