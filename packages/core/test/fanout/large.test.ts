/**
 * Fan-outs with more calls than start in one instant.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Fanout, Plan, Tool } from "@toolscope/core"
import * as Decision from "../../src/internal/decision/decision.ts"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import { reading } from "../support.ts"

const size = 2 * Decision.startsPerInstant + 500

/** A map of services that counts how often it is copied. */
class Counted extends Map<string, number> {
  copies = 0;

  override [Symbol.iterator]() {
    this.copies++
    return this.entries()
  }
}

describe("a fan-out with 2,500 calls", () => {
  it.effect("runs all of them at the same time, if concurrency allows it", () =>
    Effect.gen(function* () {
      let running = 0
      const latch = yield* Latch.make()
      // ends only when every call has started
      const call = Effect.suspend(() => (++running === size ? latch.open : latch.await))
      const plan = Plan.all(Array.from({ length: size }, () => Plan.effect(call, reading)))
      const values = yield* Fanout.run(plan, { concurrency: size })
      assert.deepStrictEqual([values.length, running], [size, size])
    })
  )

  it("copies its owner's services at most once, even if they were provided one by one", async () => {
    const plan = Plan.all(Array.from({ length: size }, () => Plan.effect(Effect.void, reading)))
    for (let provided = 0; provided < 10; provided++) {
      const base = new Counted([["database", 0]])
      let services = Context.makeUnsafe(base)
      for (let i = 0; i < provided; i++) services = Context.add(services, Context.Service<number>(`service${i}`), i)
      await Effect.runPromiseWith(services)(Fanout.run(plan))
      assert.isAtMost(base.copies, 1, `with ${provided} services`)
    }
  })

  it.effect("gives a layer's handler its services, without copying them for each call", () =>
    Effect.gen(function* () {
      const Database = Context.Service<number>("database")
      const Query = Tool.make("query", { contract: reading })
      const scopes = new Set<unknown>()
      const bases = new Set<unknown>()
      const layer = Query.toLayer(() =>
        Effect.gen(function* () {
          scopes.add(yield* Effect.scope)
          // Effect has no public way to see whether two contexts share their map
          bases.add(Object(yield* Effect.context()).base)
          return [yield* Database, (yield* Attempt.Current)!.call]
        })
      )
      const handlers = yield* Effect.provideService(Layer.build(layer), Database, 7)
      const plan = Plan.all(Array.from({ length: size }, () => Plan.call(Query)))
      const values = yield* Effect.provide(Fanout.run(plan), handlers)
      assert.deepStrictEqual(
        values,
        Array.from({ length: size }, (_, i) => [7, `/${i}`])
      )
      assert.deepStrictEqual([scopes.size, bases.size, bases.has(undefined)], [size, 1, false])
    })
  )

  it.effect("starts no further calls once it has decided", () =>
    Effect.gen(function* () {
      let started = 0
      const call = Effect.sync(() => ++started)
      const plan = Plan.firstSuccess(Array.from({ length: size }, () => Plan.effect(call, reading)))
      assert.strictEqual(yield* Fanout.run(plan, { concurrency: size }), 1)
      assert.strictEqual(started, Decision.startsPerInstant)
    })
  )
})
