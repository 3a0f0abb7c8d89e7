// A reader is interrupted after it has claimed the lookup and before its cleanup is in place. Later readers wait for ever.
import { Effect, Latch, Ref } from "effect"
import assert from "node:assert/strict"

export const make = Effect.fnUntraced(function* (fixed, io) {
  const pending = yield* Ref.make(undefined)
  let value
  const lookUp = Effect.map(io, () => (value = "value"))
  const fill = Effect.fnUntraced(function* (restore) {
    const mine = yield* Latch.make()
    const other = yield* Ref.getAndUpdate(pending, (claim) => claim ?? mine) // here
    if (other) return yield* restore(other.await)
    yield* Effect.ensuring(restore(lookUp), Effect.andThen(Ref.set(pending, undefined), mine.open)) // here
  })
  return {
    get: Effect.gen(function* () {
      while (value === undefined) yield* fixed ? Effect.uninterruptibleMask(fill) : fill((effect) => effect)
      return value
    })
  }
})

export const test = (cache) => ({
  actors: { first: cache.get, second: cache.get },
  check: function* (done) {
    for (const value of [...Object.values(done), yield* cache.get]) assert.equal(value, "value")
  }
})
