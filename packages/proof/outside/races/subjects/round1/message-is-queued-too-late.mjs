// A message for a busy session is still in its input hook when compaction ends. It is queued too late, and never answered.
import { Effect } from "effect"
import assert from "node:assert/strict"

export const make = (fixed, io) => Effect.sync(() => {
  const queued = []
  const answered = []
  let busy = false
  const occupy = (work) => Effect.uninterruptible(Effect.gen(function* () {
    if (busy) return
    busy = true
    yield* work
    while (queued.length > 0) { // here
      yield* io
      answered.push(queued.shift())
    }
    busy = false
  }))
  return {
    answered,
    compact: occupy(Effect.andThen(io, io)),
    send: Effect.fnUntraced(function* (message, inputHook) {
      const steers = busy // here
      yield* inputHook // here
      queued.push(message)
      if (fixed || !steers) yield* occupy(Effect.void) // here
    })
  }
})

export const test = (session, io) => ({
  actors: { first: session.send("first", io), second: session.send("second", io), compact: session.compact },
  check: function* (done) {
    for (const name of ["first", "second"]) if (name in done) assert.ok(session.answered.includes(name), `${name} has no answer`)
  }
})
