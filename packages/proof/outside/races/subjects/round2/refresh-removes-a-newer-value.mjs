// An interrupted refresh removes its placeholder, though a value that was set meanwhile has taken its place.
import { Effect, Exit } from "effect"
import assert from "node:assert/strict"

export const make = (fixed, io) => Effect.sync(() => {
  const entries = new Map()
  return {
    peek: (key) => entries.get(key)?.value,
    set: (key, value) => Effect.sync(() => void entries.set(key, { value })),
    refresh: Effect.fnUntraced(function* (key) {
      const placeholder = {}
      let placed = false
      yield* Effect.addFinalizer((exit) => Effect.sync(() => {
        if (Exit.isFailure(exit) && (fixed ? entries.get(key) === placeholder : placed)) entries.delete(key) // here
      }))
      placed = !entries.has(key)
      if (placed) entries.set(key, placeholder)
      yield* io // here
      entries.set(key, { value: "loaded" })
    }, (effect) => Effect.scoped(effect))
  }
})

export const test = (cache) => ({
  actors: { first: cache.refresh("key"), second: cache.refresh("key"), set: cache.set("key", "given") },
  check: function* (done) {
    if (Object.keys(done).length > 0) assert.ok(["loaded", "given"].includes(cache.peek("key")))
  }
})
