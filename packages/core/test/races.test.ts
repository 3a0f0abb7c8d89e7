/**
 * Race conditions that `npm run simulate` found, each as its smallest scenario. Journal, report and ledger must agree.
 */
import { assert, describe, it } from "@effect/vitest"
import { Simulation } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import { childRuns } from "./races/childRuns.ts"
import { stops } from "./races/stops.ts"
import { suspensions } from "./races/suspensions.ts"

describe("races that simulation found", () => {
  for (const [guarantee, scenario] of Object.entries({ ...stops, ...suspensions, ...childRuns })) {
    it.effect(guarantee, () =>
      Effect.gen(function* () {
        const { violations } = yield* Simulation.run(scenario)
        assert.deepStrictEqual(violations, [])
      })
    )
  }
})
