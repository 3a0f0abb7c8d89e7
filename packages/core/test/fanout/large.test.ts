/**
 * Fan-outs with more calls than start in one instant.
 */
import { assert, describe, it } from "@effect/vitest"
import { Decision, Fanout, Plan } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { reading } from "../support.ts"

const size = 2 * Decision.startsPerInstant + 500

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

  it("copies its owner's services only once, however many were provided one by one", async () => {
    const plan = Plan.all(Array.from({ length: size }, () => Plan.effect(Effect.void, reading)))
    for (let provided = 0; provided < 10; provided++) {
      let copies = 0
      const base = new Map([["database", 0]])
      base[Symbol.iterator] = () => {
        copies++
        return base.entries()
      }
      let services = Context.makeUnsafe(base)
      for (let i = 0; i < provided; i++) services = Context.add(services, Context.Service<number>(`service${i}`), i)
      await Effect.runPromiseWith(services)(Fanout.run(plan))
      assert.isAtMost(copies, 1, `with ${provided} services`)
    }
  })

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
