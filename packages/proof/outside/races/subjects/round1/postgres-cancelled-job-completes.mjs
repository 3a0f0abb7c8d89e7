// A job is cancelled while it runs, and its worker then records it as completed.
import { Effect } from "effect"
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
  yield* sql("create temporary table job as select 'waiting'::text as status")
  const status = Effect.map(sql("select status from job"), ({ rows }) => rows[0].status)
  const move = (from, to) => Effect.map(sql("update job set status = $2 where status = any($1)", [from, to]), ({ rowCount }) => rowCount === 1)
  return {
    status,
    work: Effect.fnUntraced(function* (task) {
      if ((yield* status) !== "waiting" || !(yield* move(["waiting"], "active"))) return false
      yield* task // here
      yield* fixed ? move(["active"], "completed") : sql("update job set status = 'completed'") // here
      return true
    }),
    cancel: move(["waiting", "active"], "cancelled")
  }
})

export const test = (queue, io) => ({
  actors: { first: queue.work(io), second: queue.work(io), cancel: queue.cancel },
  check: function* (done) {
    assert.ok(!(done.first && done.second))
    if ("cancel" in done) assert.equal(yield* queue.status, done.cancel ? "cancelled" : "completed")
  }
})
