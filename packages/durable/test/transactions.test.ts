import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { SqlClient } from "effect/sql"
import * as TestClock from "effect/testing/TestClock"

const noTaxi = Plan.effect(Effect.delay(Effect.fail("no taxi"), 10), Contract.readOnly)
const trip = (book: Plan.Plan<unknown, unknown>) => Effect.flip(Fanout.run(Plan.atomic(Plan.all([book, noTaxi]))))

describe("a call without a gate, inside the SQL transaction of its caller", () => {
  const undoes = (
    run: (sql: SqlClient.SqlClient, book: Plan.Plan<unknown, unknown>) => Effect.Effect<unknown, unknown>
  ) =>
    Effect.gen(function* () {
      const sql = yield* SqlClient.SqlClient
      yield* sql`CREATE TABLE bookings (state text)`
      const contract = Contract.compensable({ compensate: () => sql`UPDATE bookings SET state = 'cancelled'` })
      const fiber = yield* Effect.forkChild(
        run(sql, Plan.effect(sql`INSERT INTO bookings VALUES ('booked')`, contract))
      )
      yield* Effect.andThen(TestClock.adjust(10), Fiber.join(fiber))
      assert.deepEqual(yield* sql`SELECT state FROM bookings`.values, [["cancelled"]])
    }).pipe(Effect.provide(SqliteClient.layer({ filename: ":memory:" })))
  const caller = Contract.compensable({ compensate: "atCommit" })

  it.effect("is undone by an outer plan after the transaction has ended", () =>
    undoes((sql, book) => trip(Plan.effect(sql.withTransaction(Fanout.run(book)), caller)))
  )

  it.effect("is undone by its own plan while the transaction is open", () =>
    undoes((sql, book) => Fanout.run(Plan.effect(sql.withTransaction(trip(book)), caller)))
  )
})
