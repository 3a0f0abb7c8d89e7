// Readers share a lookup. When the one that began it is interrupted, the others are too.
import { Effect, Fiber, Semaphore } from "effect"
import assert from "node:assert/strict"

export const make = Effect.fnUntraced(function* (fixed, io) {
  const scope = yield* Effect.scope
  const lock = yield* Semaphore.make(1)
  let current
  const enter = lock.withPermit(Effect.gen(function* () {
    const began = !current
    current ??= { readers: 0, fiber: yield* Effect.forkIn(Effect.as(io, "value"), scope) }
    current.readers++
    return { entry: current, began }
  }))
  const leave = ({ entry, began }) => lock.withPermit(Effect.gen(function* () {
    entry.readers--
    const unwanted = fixed ? entry.readers === 0 : began // here
    if (!unwanted || entry.fiber.pollUnsafe()) return
    current = undefined
    yield* Fiber.interrupt(entry.fiber) // here
  }))
  return { get: Effect.acquireUseRelease(enter, ({ entry }) => Fiber.join(entry.fiber), leave) } // here
})

export const test = (cache) => ({
  actors: { first: cache.get, second: cache.get },
  check: function* (done) {
    for (const value of [...Object.values(done), yield* cache.get]) assert.equal(value, "value")
  }
})
