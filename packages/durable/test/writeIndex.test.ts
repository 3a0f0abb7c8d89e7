/**
 * The index of writes: what it stores, a process that dies in a write, and late undos across sessions.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Plan, Session, Tool } from "@toolscope/core"
import { Encryption, SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import * as TestClock from "effect/testing/TestClock"
import { randomBytes } from "node:crypto"

const inMemory = <A, E>(effect: Effect.Effect<A, E, SqlClient>) =>
  Effect.provide(effect, SqliteClient.layer({ filename: ":memory:" }))
const parameters = Schema.Struct({ id: Schema.String })
const paying = (handler: Effect.Effect<void>, repeat: "keyed" | "never" = "never") => {
  const contract = Contract.make({ effect: "additive", identity: ["id"], repeat })
  return Effect.ignore(Fanout.call(Tool.make("pay", { parameters, contract, handler: () => handler }), { id: "1042" }))
}
const hashes = Effect.flatMap(Effect.service(SqlClient), (sql) => sql`SELECT DISTINCT hash FROM toolscope_writes`)

it.effect("keeps no row of a plain success, or of a deleted session", () =>
  Effect.gen(function* () {
    const log = yield* SqlLog.make()
    yield* Session.run(paying(Effect.void), { id: "a", log })
    assert.isEmpty(yield* hashes)
    yield* Session.run(paying(Effect.die("lost")), { id: "b", log })
    assert.lengthOf(yield* hashes, 1)
    yield* log.remove("b")
    assert.isEmpty(yield* hashes)
  }).pipe(inMemory)
)

it.effect("keys the hashes of an encrypted log, and keeps them when its key is replaced", () =>
  Effect.gen(function* () {
    const [old, current] = [randomBytes(32), randomBytes(32)]
    const stored = Effect.forEach([[old], [current, old], [current]] as const, (keys, i) =>
      Effect.flatMap(SqlLog.make({ encryption: Encryption.make(keys) }), (log) =>
        Session.run(paying(Effect.die("lost")), { id: `s${i}`, log })
      )
    ).pipe(Effect.andThen(hashes), inMemory)
    const [one, other] = [yield* stored, yield* stored]
    assert.lengthOf(one, 1)
    assert.notDeepEqual(one, other)
  })
)

it.effect("gives a write without signs of life an entry, whose closing hides no later doubt", () =>
  Effect.gen(function* () {
    const [sql, dead, log] = [yield* SqlClient, yield* SqlLog.make(), yield* SqlLog.make()]
    const ids = (of = log) => Effect.map(Inbox.list(of), ({ items }) => items.map(({ id }) => id))
    yield* Effect.forkDetach(Session.run(paying(Effect.never, "keyed"), { id: "s", log: dead }))
    while ((yield* hashes).length === 0) yield* TestClock.adjust(1)
    assert.isEmpty(yield* ids())
    yield* sql`UPDATE toolscope_writes SET alive = alive - 21`
    assert.isEmpty(yield* ids(dead))
    yield* Inbox.close(log, (yield* ids())[0]!, "notHappened")
    yield* Session.run(paying(Effect.die("lost"), "keyed"), { id: "s", log })
    assert.lengthOf(yield* ids(), 1)
  }).pipe(inMemory)
)

for (const [by, more] of Object.entries({
  resource: { resource: ({ id }: any) => id },
  identity: { identity: ["id"] },
  parameters: {}
}))
  for (const [later, undos] of [
    ["12", 1],
    ["30", 2]
  ] as const)
    it.effect(`tries the undo of room 12 ${undos} times if another session books room ${later}: by ${by}`, () =>
      Effect.gen(function* () {
        const log = yield* SqlLog.make()
        let tries = 0
        const compensate = () => (++tries === 1 ? Effect.fail("403") : Effect.void)
        const contract = Contract.make({ effect: "additive", compensate, ...more })
        const Book = Tool.make("book", { parameters, contract, handler: () => Effect.void })
        const trip = Fanout.atomic(Effect.andThen(Fanout.run(Plan.call(Book, { id: "12" })), Effect.fail("no car")))
        yield* Session.run(Effect.ignore(trip), { id: "a", log })
        yield* Session.run(Fanout.call(Book, { id: later }), { id: "b", log })
        yield* Effect.forkChild(Inbox.work(log, [Book]))
        while ((yield* Inbox.list(log, { owner: "runtime" })).items.length > 0) yield* TestClock.adjust(500)
        assert.deepStrictEqual([tries, (yield* Inbox.list(log)).items.length], [undos, 2 - undos])
      }).pipe(Effect.scoped, inMemory)
    )
