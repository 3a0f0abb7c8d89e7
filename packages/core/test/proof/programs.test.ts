/**
 * Runs random stored programs through crashes, handovers and suspensions, and compares their logs with a world that only
 * their tools change. The programs use child runs, sessions in handlers, replans, budgets, permits, questions and approvals.
 *
 * `TOOLSCOPE_SEEDS` sets the number of seeds, and `TOOLSCOPE_FIRST_SEED` the first one.
 */
import { assert, describe, it } from "@effect/vitest"
import { prng } from "../support.ts"
import { Play } from "./programs/play.ts"
import { scenarioOf } from "./programs/scenario.ts"

const firstSeed = Number(process.env.TOOLSCOPE_FIRST_SEED ?? 0)
const endSeed = firstSeed + Number(process.env.TOOLSCOPE_SEEDS ?? 1_500)

/** Each test plays one batch, so more seeds do not reach the time limit of a test. */
const batch = 500

describe("a random program ends, repeats nothing that it must not, and reports what remains", () => {
  for (let from = firstSeed; from < endSeed; from += batch) {
    const to = Math.min(from + batch, endSeed)
    it(`for seeds ${from} to ${to - 1}`, async () => {
      const failures: Array<string> = []
      const ends = new Set<string>()
      for (let seed = from; seed < to; seed++) {
        const random = prng(seed)
        const scenario = scenarioOf(random)
        const play = new Play(scenario, random)
        const faults = await play.faults()
        for (const end of play.ends) ends.add(end)
        const repeat = `repeat it with TOOLSCOPE_FIRST_SEED=${seed} TOOLSCOPE_SEEDS=1`
        if (faults.length > 0)
          failures.push([`seed ${seed}: ${repeat}`, ...faults, JSON.stringify(scenario)].join("\n"))
      }
      const shortest = failures.toSorted((a, b) => a.length - b.length).slice(0, 3)
      if (failures.length > 0)
        assert.fail([`${failures.length} of ${to - from} seeds failed`, ...shortest].join("\n\n"))
      if (to - from === batch) assert.sameMembers([...ends], ["returned", "suspended", "crashed", "handedOver"])
    })
  }
})
