/**
 * Runs random stored programs through crashes, handovers and suspensions, and compares their logs with a world that only
 * their tools change. The programs use child runs, sessions in handlers, replans, budgets, permits, questions and approvals.
 *
 * `TOOLSCOPE_SEEDS` sets the number of seeds, and `TOOLSCOPE_FIRST_SEED` the first one.
 */
import { assert, describe, it } from "@effect/vitest"
import { prng } from "../support.ts"
import { Play } from "./programs/play.ts"
import { subjectOf } from "./programs/program.ts"
import { scenarioOf } from "./programs/scenario.ts"
import { batchesOf, expectNoFailure } from "./programs/seeds.ts"

const batch = 500

describe("a random program ends, repeats nothing that it must not, and reports what remains", () => {
  const regressions = {
    title: "for seeds that suspend a call whose child run has an unfinished commit",
    seeds: [42_011_422, 43_005_101]
  }
  for (const { seeds, title } of [...batchesOf(1_500, batch), regressions])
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
