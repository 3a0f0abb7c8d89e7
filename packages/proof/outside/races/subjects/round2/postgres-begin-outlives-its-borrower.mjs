// A borrower is interrupted while BEGIN travels. The next one inherits that transaction, and its write is never committed.
import { Effect, Exit, Semaphore } from "effect"
import assert from "node:assert/strict"
import pg from "pg"

const connect = Effect.gen(function* () {
  assert.ok(process.env.RACES_POSTGRES, "Set RACES_POSTGRES to the URL of a scratch database.")
  const client = new pg.Client(process.env.RACES_POSTGRES)
  let last = Promise.resolve()
  yield* Effect.acquireRelease(Effect.promise(() => client.connect()), () => Effect.promise(() => last.then(() => client.end())))
  return (text, values) => Effect.promise(() => {
    const result = last.then(() => client.query(text, values))
    last = result.catch(() => {})
    return result
  })
})

export const make = Effect.fnUntraced(function* (fixed) {
  const sql = yield* connect
  const pool = yield* Semaphore.make(1)
  yield* sql("create temporary table notes (name text)")
  const transaction = Effect.fnUntraced(function* (work) {
    let begun = false
    yield* Effect.addFinalizer((exit) => (fixed || begun ? sql(Exit.isSuccess(exit) ? "commit" : "rollback") : Effect.void)) // here
    yield* sql("begin") // here
    begun = true
    yield* work
  }, (effect) => Effect.scoped(effect))
  const insert = (name) => sql("insert into notes values ($1)", [name])
  return {
    add: (name) => pool.withPermit(insert(name)),
    addWith: (name, work) => pool.withPermit(transaction(Effect.andThen(insert(name), work))),
    committed: Effect.map(Effect.andThen(sql("rollback"), sql("select name from notes")), ({ rows }) => rows.map((row) => row.name))
  }
})

export const test = (notes, io) => ({
  actors: { first: notes.addWith("first", io), second: notes.addWith("second", io), single: notes.add("single") },
  check: function* (done) {
    const names = yield* notes.committed
    for (const name in done) assert.ok(names.includes(name), `${name} is not stored`)
  }
})
