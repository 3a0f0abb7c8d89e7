import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Cache, Deferred, Effect, Exit, Fiber } from "effect"

type Value = Effect.Effect<number, unknown>
const call = (name: string, effect: Value, contract: Contract.Contract = Contract.readOnly): Value =>
  Fanout.call(Tool.make(name, { contract, handler: () => Effect.orDie(effect) }))
const settle = Effect.repeat(Effect.yieldNow, { times: 50 })

/** Requests wait for one key, and the first is stopped. */
const stopFirst = Effect.fnUntraced(function* (
  waiters: number,
  lookup: (fetch: Value) => Value,
  around = (get: Value) => get
) {
  const answer = yield* Deferred.make<number>()
  let fetches = 0
  const fetch = Effect.suspend(() => (fetches++, Deferred.await(answer)))
  const rates = yield* Cache.make({ capacity: 1, lookup: (_: string) => lookup(fetch) })
  const quote = call("quote", around(Cache.get(rates, "EUR")))
  const [first, ...others] = yield* Effect.replicateEffect(Effect.tap(Effect.forkChild(quote), settle), waiters)
  yield* Effect.andThen(Fiber.interrupt(first!), settle)
  yield* Deferred.succeed(answer, 42)
  return { others: yield* Fiber.awaitAll(others), fetches, later: yield* quote }
})

describe("the stop of a call that has begun the lookup of a shared Cache", () => {
  const read = (fetch: Value) => call("rate", fetch)

  it.effect("leaves the value to the others, also if the lookup has several calls", () =>
    Effect.gen(function* () {
      for (const lookup of [read, (fetch: Value) => Effect.andThen(read(fetch), read(fetch))])
        assert.deepInclude(yield* stopFirst(2, lookup), { others: [Exit.succeed(42)], later: 42 })
    })
  )

  it.effect("starts nothing again if nobody else waits", () =>
    Effect.map(stopFirst(1, read), (seen) => assert.include(seen, { fetches: 1, later: 42 }))
  )

  it.effect("repeats no write, and is not cached", () =>
    Effect.map(
      stopFirst(2, (fetch) => call("token", fetch, Contract.irreversible)),
      (seen) => assert.include(seen, { fetches: 1, later: 42 })
    )
  )

  it.effect("is not cached behind a timeout and orDie, or for a handler that cannot be interrupted", () =>
    Effect.gen(function* () {
      assert.strictEqual(
        (yield* stopFirst(2, (fetch) => Effect.orDie(Effect.timeout(read(fetch), "1 hour")))).later,
        42
      )
      assert.strictEqual((yield* stopFirst(2, read, Effect.uninterruptible)).later, 42)
    })
  )
})
