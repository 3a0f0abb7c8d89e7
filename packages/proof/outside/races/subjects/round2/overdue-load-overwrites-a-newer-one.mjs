// A cache gives up on an overdue load and begins another. The overdue one ends last, and overwrites the newer value.
import { Clock, Effect, Latch } from "effect"
import assert from "node:assert/strict"

const overdueAfter = 50

export const make = (fixed) => Effect.sync(() => {
  let cached
  let flight
  return {
    get: Effect.fnUntraced(function* (load) {
      const mine = { landed: Latch.makeUnsafe() }
      yield* Effect.addFinalizer(() => {
        if (flight === mine) flight = undefined
        return mine.landed.open
      })
      while (true) {
        mine.began = yield* Clock.currentTimeMillis
        if (cached) return cached
        if (!flight || mine.began - flight.began > overdueAfter) break
        yield* flight.landed.await
      }
      flight = mine
      const value = yield* load() // here
      if (!fixed || flight === mine) cached = value // here
      return value
    }, (effect) => Effect.scoped(effect))
  }
})

export const test = (cache, io) => {
  let version = 0
  const get = cache.get(() => Effect.as(io, ++version))
  return {
    actors: { first: get, second: get },
    check: function* (done) {
      const latest = yield* get
      for (const seen of Object.values(done)) assert.ok(latest >= seen, "the cache went back in time")
    }
  }
}
