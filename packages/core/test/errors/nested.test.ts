/**
 * A `FanoutError` holds the error of a call twice: in its reason, and in its report.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, type FanoutError, Plan, Report } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as References from "effect/References"
import { reading } from "../support.ts"

type Failing = Effect.Effect<unknown, unknown>

for (const [how, pass] of Object.entries<(inner: Failing) => Failing>({ fails: identity, dies: Effect.orDie }))
  it.effect(`a JSON report does not double in size with each nested handler that ${how}`, () =>
    Effect.gen(function* () {
      let failing: Failing = Effect.fail({ message: "sold out", code: "E_SEATS" })
      for (let depth = 0; depth < 10; depth++) failing = Fanout.run(Plan.effect(pass(failing), reading))
      const { report } = (yield* Effect.flip(failing)) as FanoutError.FanoutError<unknown>
      assert.lengthOf(JSON.stringify(Report.toJson(report)).match(/"code":"E_SEATS"/g)!, 2)
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
  )
