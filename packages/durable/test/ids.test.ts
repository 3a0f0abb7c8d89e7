import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, it } from "@effect/vitest"
import { Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql/SqlClient"
import { SqliteLog, SqlLog } from "../src/index.ts"

describe("a session id that is not well-formed text", () => {
  it.effect("is refused by name before the program starts", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const errors = yield* Effect.all([
        Effect.flip(Session.run(Effect.die("started"), { id: "trip\ud83d", log })),
        Effect.flip(Session.send(log, "a\0b", "hello"))
      ])
      assert.deepStrictEqual(
        errors.map(({ message }) => message),
        [
          'the session id "trip\\ud83d" cannot be stored: it has half of a surrogate pair at index 4. Choose another id',
          'the session id "a\\u0000b" cannot be stored: it has a NUL character at index 1. Choose another id'
        ]
      )
      assert.strictEqual(yield* Session.run(Effect.succeed(1), { id: "😀".repeat(5_000), log }), 1)
    })
  )

  it.effect("still opens if an earlier version has stored its session", () =>
    Effect.gen(function* () {
      const sql = yield* SqlClient
      const log = yield* SqlLog.make()
      for (const id of ["trip\ud83d", "a\0b"]) {
        yield* sql`INSERT INTO toolscope_sessions (id, owner, host, pid) VALUES (${id}, 1, 'host', 0)`
        yield* sql`INSERT INTO toolscope_ticks (session, seq, time, body, owner) VALUES (${id}, 0, 0, '"old"', 1)`
        const opened = yield* log.open(id)
        opened.append("new")
        yield* opened.flush
        assert.deepStrictEqual(yield* log.read(id), ["old", "new"])
      }
    }).pipe(Effect.provide(SqliteClient.layer({ filename: ":memory:" })))
  )
})
