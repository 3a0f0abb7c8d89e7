/**
 * Runs random atomic scopes and tools made of tools through crashes, handovers and suspensions. They nest, run in
 * parallel, lose races and are retried.
 *
 * `TOOLSCOPE_SEEDS` sets the number of seeds, and `TOOLSCOPE_FIRST_SEED` the first one.
 */
import { assert, describe, it } from "@effect/vitest"
import { prng } from "../support.ts"
import { Play } from "./programs/play.ts"
import { batchesOf, expectNoFailure } from "./programs/seeds.ts"
import { subjectOf } from "./steps/program.ts"
import { scenarioOf } from "./steps/scenario.ts"

const batch = 500

describe("random code books nothing twice, keeps nothing of a scope that failed, and replays the same", () => {
  for (const { seeds, title } of batchesOf(1_000, batch))
    it(title, async () => {
      const ends = new Set<string>()
      await expectNoFailure(seeds, async (seed) => {
        const random = prng(seed)
        const scenario = scenarioOf(random)
        const play = new Play(scenario, random, subjectOf(scenario))
        const faults = await play.faults()
        for (const end of play.ends) ends.add(end)
        return faults.length === 0 ? undefined : [...faults, JSON.stringify(scenario)].join("\n")
      })
      if (seeds.length === batch) assert.sameMembers([...ends], ["returned", "suspended", "crashed", "handedOver"])
    })
})
