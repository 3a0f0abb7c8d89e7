import { assert, it } from "@effect/vitest"
import { Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import { reading, untilQuiet } from "../support.ts"

const cases = [
  ["a retry is left", 3, "Stopped"],
  ["a schedule allows a retry", Schedule.spaced(10), "Stopped"],
  ["no retry is left", 0, "EssentialFailed"]
] as const

for (const [name, retry, reason] of cases)
  for (const isStopFirst of [true, false])
    it.effect(`a failure ${isStopFirst ? "after" : "before"} a stop in one instant is ${reason} if ${name}`, () =>
      Effect.gen(function* () {
        const controller = new AbortController()
        let fail = () => {}
        const request = Effect.callback<never, string>((resume) => void (fail = () => resume(Effect.fail("busy"))))
        const plan = Plan.all([Plan.effect(request, reading, { retry })])
        const run = yield* Effect.forkChild(Effect.flip(Fanout.run(plan, { signal: controller.signal })))
        yield* untilQuiet
        if (isStopFirst) controller.abort()
        fail()
        controller.abort()
        const error = yield* Fiber.join(run)
        assert.strictEqual(error._tag === "FanoutError" && error.reason._tag, reason)
      })
    )
