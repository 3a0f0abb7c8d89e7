// A proxy counts a request before it has a slot. One that is interrupted in the line stays counted.
import { Effect, Ref, Semaphore } from "effect"
import assert from "node:assert/strict"

export const make = Effect.fnUntraced(function* (fixed) {
  const active = yield* Ref.make(0)
  const slots = yield* Semaphore.make(1)
  const count = (change) => Ref.update(active, (total) => total + change)
  return {
    active: Ref.get(active),
    forward: Effect.fnUntraced(function* (work) {
      if (fixed) return yield* Effect.acquireUseRelease(count(1), () => slots.withPermit(work), () => count(-1))
      yield* count(1) // here
      return yield* slots.withPermit(Effect.ensuring(work, count(-1))) // here
    })
  }
})

export const test = (proxy, io) => ({
  actors: { first: proxy.forward(io), second: proxy.forward(io) },
  check: function* () {
    yield* proxy.forward(io)
    assert.equal(yield* proxy.active, 0)
  }
})
