// A slow read stores its old row in the cache after an update has emptied it.
import { Effect } from "effect"
import assert from "node:assert/strict"

export const make = (fixed, io) => Effect.sync(() => {
  let row = "old"
  let cached
  let updates = 0
  const query = (statement) => io.pipe(Effect.map(statement), Effect.tap(io))
  return {
    stored: () => row,
    read: Effect.gen(function* () {
      if (cached) return cached
      const before = updates
      const value = yield* query(() => row) // here
      if (!fixed || updates === before) cached = value // here
      return value
    }),
    update: (value) => Effect.uninterruptible(Effect.gen(function* () {
      yield* query(() => (row = value))
      yield* io
      updates++
      cached = undefined // here
    }))
  }
})

export const test = (settings) => ({
  actors: { first: settings.read, second: settings.read, update: settings.update("new") },
  check: function* () {
    assert.equal(yield* settings.read, settings.stored())
  }
})
