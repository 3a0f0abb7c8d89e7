// A taker is interrupted after an item was handed to it and before it goes on. The item is lost.
import { Effect, Latch } from "effect"
import assert from "node:assert/strict"

export const make = (fixed) => Effect.sync(() => {
  const items = []
  const takers = new Set()
  const deal = () => {
    for (const taker of takers) {
      if (items.length === 0) return
      takers.delete(taker)
      taker.hand.push(items.shift())
      taker.served.openUnsafe()
    }
  }
  const join = Effect.sync(() => {
    const taker = { hand: [], served: Latch.makeUnsafe() }
    takers.add(taker)
    deal()
    return taker
  })
  const leave = (taker) => Effect.sync(() => {
    takers.delete(taker)
    if (fixed) items.unshift(...taker.hand) // here
    deal()
  })
  return {
    items,
    offer: (batch) => Effect.sync(() => {
      items.push(...batch)
      deal()
    }),
    take: (consume) => Effect.acquireUseRelease(join, Effect.fnUntraced(function* (taker) { // here
      yield* Effect.timeoutOption(taker.served.await, 100) // here
      if (taker.hand.length > 0) consume(taker.hand.pop())
    }), leave)
  }
})

export const test = (queue, io) => {
  const taken = []
  const take = queue.take((item) => taken.push(item))
  return {
    actors: { first: take, second: take, offer: Effect.andThen(io, queue.offer(["a", "b"])) },
    check: function* (done) {
      if ("offer" in done) assert.deepEqual([...taken, ...queue.items].sort(), ["a", "b"])
    }
  }
}
