import { assert, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"

for (const depth of [1, 2])
  it.effect(`no retry books under a key that a late undo is going to release, at depth ${depth}`, () =>
    Effect.gen(function* () {
      const booked = new Set<string>()
      const delays = [5_000, 0]
      const book = Effect.flatMap(Attempt.current, ({ idempotencyKey: key }) =>
        Effect.uninterruptible(Effect.map(Effect.sleep(delays.shift()!), () => void booked.add(key)))
      )
      const contract = Contract.compensable({
        repeat: "keyed",
        compensate: ({ key }) => Effect.sync(() => booked.delete(key))
      })
      const child = Fanout.run(Plan.atomic(Plan.effect(book, contract, { timeout: 10 })), { drain: 10 })
      const handler: Effect.Effect<void, unknown> =
        depth === 1 ? child : Fanout.run(Plan.effect(child, Contract.readOnly))
      const run = yield* Effect.forkChild(Fanout.run(Plan.effect(handler, Contract.readOnly, { retry: 1 })))
      yield* TestClock.adjust("1 minute")
      assert.deepStrictEqual([(yield* Fiber.await(run))._tag, booked.size], ["Failure", 0])
    })
  )

for (const depth of [1, 2])
  it.effect(`no retry books under a key while an undo outlasts its time limit, at depth ${depth}`, () =>
    Effect.gen(function* () {
      const booked = new Set<string>()
      const book = Plan.effect(
        Effect.map(Attempt.current, ({ idempotencyKey }) => void booked.add(idempotencyKey)),
        Contract.compensable({
          repeat: "keyed",
          compensate: ({ key }) => Effect.uninterruptible(Effect.map(Effect.sleep(5_000), () => booked.delete(key)))
        })
      )
      const answers = [Effect.fail("busy"), Effect.void]
      const pay = Plan.effect(
        Effect.suspend(() => Effect.delay(answers.shift()!, 10)),
        Contract.readOnly
      )
      const child = Fanout.run(Plan.atomic(Plan.all({ book, pay })), { undo: 10 })
      const handler: Effect.Effect<unknown, unknown> =
        depth === 1 ? child : Fanout.run(Plan.effect(child, Contract.readOnly))
      const run = yield* Effect.forkChild(Fanout.run(Plan.effect(handler, Contract.readOnly, { retry: 1 })))
      yield* TestClock.adjust("1 minute")
      assert.deepStrictEqual([(yield* Fiber.await(run))._tag, booked.size], ["Failure", 0])
    })
  )
