/**
 * The report as people read it.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Report } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { reportText } from "../src/internal/terminal/reportText.ts"

it.effect("says why a change could not be undone", () =>
  Effect.gen(function* () {
    const compensate = () => Effect.fail(new Error("the office is closed"))
    const plan = Plan.all({
      room: Plan.effect(Effect.void, Contract.compensable({ compensate })),
      taxi: Plan.effect(Effect.delay(Effect.fail("no taxi"), 20), Contract.readOnly)
    })
    const fiber = yield* Effect.forkChild(Effect.flip(Fanout.run(Plan.atomic(plan))))
    yield* TestClock.adjust(20)
    const error = yield* Fiber.join(fiber)
    assert(error._tag === "FanoutError")
    const text = reportText(Report.toJson(error.report), (_, text) => text)
    assert.match(text, /^\/room .* compensationFailed +- +undo failed: the office is closed$/m)
  })
)
