/**
 * A handler is retried, and its second child run repeats an effect of the first one and then undoes it. Only a keyed
 * tool promises that both runs made one and the same change.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { no } from "../support.ts"

const bookingTool = (name: string, repeat: "keyed" | "natural", undo: Effect.Effect<void, string>) =>
  Tool.make(name, {
    contract: Contract.make({ effect: "additive", repeat, compensate: () => undo }),
    handler: () => Effect.void
  })

/** The first attempt keeps `first`, and the second undoes `second`. Returns the effects that the caller reports. */
const statesAfter = (first: Plan.Plan<unknown, unknown>, second = first) =>
  Effect.gen(function* () {
    const handler = Effect.flatMap(Attempt.current, ({ attempt }) =>
      attempt === 1
        ? Effect.andThen(Fanout.run(Plan.all({ book: first })), Effect.fail("try again"))
        : Fanout.run(Plan.atomic(Plan.all({ book: second, pay: no("declined", 5) })))
    )
    const contract = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" })
    const fiber = yield* Effect.forkChild(Effect.flip(Fanout.run(Plan.effect(handler, contract, { retry: 1 }))))
    yield* TestClock.adjust("1 minute")
    const error = yield* Fiber.join(fiber)
    assert(error._tag === "FanoutError")
    assert.strictEqual(error.report.calls[0]!.attempts, 2)
    return error.report.calls[0]!.effects.map(({ state }) => state)
  })

describe("when the child run of a retry undoes an effect that the first attempt had committed", () => {
  const hotel = Plan.call(bookingTool("hotel", "keyed", Effect.void))

  it.effect("the effect of a keyed tool is compensated", () =>
    Effect.map(statesAfter(hotel), (states) => assert.deepStrictEqual(states, ["compensated"]))
  )

  it.effect("the effect stays committed if `repeat` is natural", () =>
    Effect.map(statesAfter(Plan.call(bookingTool("hotel", "natural", Effect.void))), (states) =>
      assert.deepStrictEqual(states, ["committed"])
    )
  )

  it.effect("the effect stays committed if the retry called another tool under the same key", () =>
    Effect.map(statesAfter(hotel, Plan.call(bookingTool("flight", "keyed", Effect.void))), (states) =>
      assert.deepStrictEqual(states, ["committed"])
    )
  )

  it.effect("the effect stays committed if the undo fails", () =>
    Effect.map(statesAfter(Plan.call(bookingTool("hotel", "keyed", Effect.fail("closed")))), (states) =>
      assert.deepStrictEqual(states, ["committed"])
    )
  )
})
