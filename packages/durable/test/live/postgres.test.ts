import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import { randomBytes } from "node:crypto"
import { afterAll } from "vitest"
import { Encryption, PostgresLog } from "../../src/index.ts"
import { keepsItsPromises } from "../contract.ts"
import { startPostgres } from "../postgres.ts"
import { listsAndDeletes } from "../sessions.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())

const empty = Effect.sync(server.newDatabase)
const make = Effect.flatMap(empty, (url) => PostgresLog.make(url))

keepsItsPromises("a log in PostgreSQL", make)
keepsItsPromises(
  "an encrypted log in PostgreSQL",
  Effect.flatMap(empty, (url) => PostgresLog.make(url, { encryption: Encryption.make([randomBytes(32)]) }))
)
listsAndDeletes("a log in PostgreSQL", make)

describe("several processes on one PostgreSQL", () => {
  it.live("create the tables together", () =>
    Effect.gen(function* () {
      const url = yield* empty
      const logs = yield* Effect.all(
        Array.from({ length: 8 }, () => PostgresLog.make(url)),
        { concurrency: "unbounded" }
      )
      assert.deepStrictEqual(yield* logs[0]!.sessions, [])
    })
  )

  it.live("never lose or mix ticks: whatever a new owner has not read at the start is refused", () =>
    Effect.gen(function* () {
      const url = yield* empty
      const logs = yield* Effect.all([PostgresLog.make(url), PostgresLog.make(url)])
      const expected: Array<string> = []
      let refused = 0
      let owner = yield* logs[0].open("trip")
      for (let round = 1; round <= 150; round++) {
        const old = owner
        const store = Effect.suspend(() => {
          for (let n = 0; n < 5; n++) old.append(`${round}.${n}`)
          return Effect.exit(old.flush)
        })
        // on an idle machine the old owner would always win, so it waits for up to 256 ms in every fifth round
        const racing = round % 5 === 0 ? Effect.delay(store, 2 ** (round % 9)) : store
        // the old owner stores while the next one takes over
        const [stored, next] = yield* Effect.all([racing, logs[round % 2]!.open("trip")], {
          concurrency: 2
        })
        const isRefused = stored._tag === "Failure"
        if (isRefused) refused++
        else for (let n = 0; n < 5; n++) expected.push(`${round}.${n}`)
        assert.deepStrictEqual(next.ticks, expected)
        owner = next
      }
      assert.deepStrictEqual(yield* logs[0].read("trip"), expected)
      assert.isAbove(refused, 0)
      assert.isBelow(refused, 150)
    })
  )
})

describe("a log in PostgreSQL whose server crashes", () => {
  it.live("waits until the server is back, and stores each tick once", () =>
    Effect.gen(function* () {
      const log = yield* make
      const opened = yield* log.open("trip")
      opened.append("before")
      yield* opened.flush
      yield* Effect.promise(server.kill)
      opened.append("meanwhile")
      const [stored] = yield* Effect.all([Effect.exit(opened.flush), Effect.promise(server.start)], { concurrency: 2 })
      assert.strictEqual(stored._tag, "Success")
      assert.deepStrictEqual(yield* log.read("trip"), ["before", "meanwhile"])
    })
  )

  it.live("says that the database cannot be reached", () =>
    Effect.gen(function* () {
      const nowhere = PostgresLog.make("postgres://toolscope@localhost/postgres?host=/nowhere")
      const error = yield* Effect.flip(Effect.provideService(nowhere, Scope.Scope, yield* Scope.make()))
      assert.strictEqual(error.reason._tag, "Unavailable")
    })
  )
})
