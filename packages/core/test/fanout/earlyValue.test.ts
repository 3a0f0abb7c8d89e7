/**
 * `handle.value` of plans whose value contains outcomes.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { hangs, ok, reading } from "../support.ts"

const stopsAt = (millis: number) => Plan.effect(Effect.uninterruptible(Effect.sleep(millis)), reading)
const race = Plan.firstSuccess([ok("won", 10), stopsAt(500)])

const valueOf = <A, E>(plan: Plan.Plan<A, E>) =>
  Effect.gen(function* () {
    const handle = yield* Fanout.start(plan)
    const early = yield* Effect.forkChild(Effect.zip(handle.value, Clock.currentTimeMillis))
    for (let i = 0; i < 100; i++) yield* TestClock.adjust(10)
    const [value, time] = yield* Fiber.join(early)
    assert.deepStrictEqual(value, yield* handle.result)
    return time
  })

it.effect("waits for the outcome of a settled call that is still stopping, but not for other calls", () =>
  Effect.map(valueOf(Plan.all([Plan.deadline(Plan.settled(stopsAt(100)), 20), race])), (time) =>
    assert.strictEqual(time, 100)
  )
)

it.effect("waits for the outcome of a settled call that may still be undone", () => {
  const booking = ok("seat", 0, Contract.compensable({ compensate: () => Effect.void }))
  return Effect.map(valueOf(Plan.atomic(Plan.all([Plan.settled(booking), race]))), (time) =>
    assert.strictEqual(time, 500)
  )
})

it.effect("returns as soon as the plan succeeds if the outcomes are final", () =>
  Effect.map(valueOf(Plan.all([Plan.settled(ok(1)), race])), (time) => assert.strictEqual(time, 10))
)

it.effect("does not wait for a settled call in a branch that lost", () => {
  const loser = Plan.all([Plan.deadline(Plan.settled(stopsAt(500)), 10), hangs()])
  return Effect.map(valueOf(Plan.firstSuccess([ok("won", 50), loser])), (time) => assert.strictEqual(time, 50))
})
