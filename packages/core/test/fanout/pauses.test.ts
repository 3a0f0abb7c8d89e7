/**
 * Calls that failed together do not retry at the same moment.
 */
import { assert, describe, it } from "@effect/vitest"
import { CallError, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

/** Runs calls that fail and are retried once. Returns the times of their second attempts. */
const secondAttempts = (calls: number, toolOf: (note: () => void) => Tool.Any) =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const times: Array<number> = []
    const tool = toolOf(() => times.push(clock.currentTimeMillisUnsafe())) as Tool.Tool<string, {}, never, never, never>
    const plan = Plan.all(Array.from({ length: calls }, () => Plan.settled(Plan.call(tool, {}, { retry: 1 }))))
    const fiber = yield* Effect.forkChild(Fanout.run(plan))
    // in small steps, because a promise needs several turns to settle
    for (let i = 0; i < 100; i++) yield* TestClock.adjust("50 millis")
    yield* Fiber.join(fiber)
    return times.slice(calls)
  })

describe("calls that fail at the same moment", () => {
  it.effect("are not tried again at the same moment", () =>
    Effect.gen(function* () {
      const times = yield* secondAttempts(8, (note) =>
        Tool.make("search", {
          failure: Schema.String,
          contract: Contract.readOnly,
          handler: () => Effect.andThen(Effect.sync(note), Effect.fail("503"))
        })
      )
      assert.strictEqual(times.length, 8)
      for (const time of times) assert.isTrue(time >= 100 && time <= 125, String(time))
      assert.isAbove(new Set(times).size, 1)
    })
  )
})

describe("a promise tool", () => {
  it.effect("can say how long to wait before the next attempt", () =>
    Effect.gen(function* () {
      const [time] = yield* secondAttempts(1, (note) =>
        Tool.fromPromise("search", {
          contract: Contract.readOnly,
          execute: () => {
            note()
            return Promise.reject(Object.assign(new Error("busy"), { retryAfterMillis: 3_000 }))
          }
        })
      )
      assert.isTrue(time! >= 3_000 && time! < 5_000, String(time))
    })
  )
})

describe("an error that says how long to wait", () => {
  const attemptsAt = (asked: number, pause: Duration.Input) =>
    Effect.gen(function* () {
      const clock = yield* Clock.Clock
      const start = clock.currentTimeMillisUnsafe()
      const times: Array<number> = []
      const busy = Tool.make("search", {
        failure: Schema.Struct({ retryAfterMillis: Schema.Int }),
        contract: Contract.readOnly,
        retry: Schedule.upTo(Schedule.spaced(pause), { times: 1 }),
        handler: () =>
          Effect.suspend(() => {
            times.push(clock.currentTimeMillisUnsafe() - start)
            return Effect.fail({ retryAfterMillis: asked })
          })
      })
      const fiber = yield* Effect.forkChild(Fanout.run(Plan.settled(Plan.call(busy))))
      yield* TestClock.adjust("5 minutes")
      yield* Fiber.join(fiber)
      return times
    })

  it.effect("makes the pauses of a schedule longer, never shorter", () =>
    Effect.gen(function* () {
      const [, second] = yield* attemptsAt(30_000, "1 second")
      assert.isTrue(second! >= 30_000 && second! <= 37_500, String(second))
      assert.deepStrictEqual(yield* attemptsAt(30_000, "40 seconds"), [0, 40_000])
    })
  )

  it.effect("ends the attempts of a schedule if it asks for more than a minute", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* attemptsAt(61_000, "1 second"), [0])
      assert.deepStrictEqual(yield* attemptsAt(61_000, "2 minutes"), [0, 120_000])
    })
  )
})

it("a plain retryAfter has seconds, and a header wins against it", () => {
  const errors = [
    { retryAfter: 2 },
    { retryAfter: "2" },
    new Error("busy", { cause: { retryAfter: 2 } }),
    { retryAfter: 2_000, headers: { "retry-after": "2" } },
    { retryAfter: null }
  ]
  assert.deepStrictEqual(
    errors.map((error) => CallError.retryAfterMillis(error)),
    [2_000, 2_000, 2_000, 2_000, 0]
  )
})
