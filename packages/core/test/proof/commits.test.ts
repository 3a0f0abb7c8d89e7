/**
 * Kills small random plans after every tick, hands them over at every step, and often ends the next process as well.
 * `programs.test.ts` varies the program around fixed tools. This test varies the tools: their contracts, sequential and
 * parallel commits, probes, undos, timeouts and retries.
 *
 * `TOOLSCOPE_SEEDS` sets the number of seeds, and `TOOLSCOPE_FIRST_SEED` the first one.
 */
import { describe, it } from "@effect/vitest"
import { prng } from "../support.ts"
import { play } from "./commits/play.ts"
import { scenarioOf } from "./commits/scenario.ts"
import type { Fate } from "./programs/process.ts"
import { batchesOf, expectNoFailure } from "./programs/seeds.ts"

/** Describes the first way of ending processes that leads to a fault. */
const failureOf = async (seed: number): Promise<string | undefined> => {
  const random = prng(seed)
  const scenario = scenarioOf(random)
  const crash = (afterTicks: number): Fate => ({ kind: "crashes", afterTicks })
  const handOver = (atStep: number): Fate => ({ kind: "handsOver", atStep, drain: random.pick([0, 0, 4, 2_000]) })
  // recovery takes only a few ticks
  const inRecovery = () => (random.int(4) === 0 ? handOver(random.int(4)) : crash(random.pick([1, 1, 2, 3, 4, 6])))

  for (const fateAt of [crash, handOver])
    for (let at = 0, isReached = true; isReached; at++) {
      const first = fateAt(at)
      const later = Array.from({ length: random.pick([1, 1, 1, 2]) }, inRecovery)
      for (const fates of [[first], [first, ...later]]) {
        const { cuts, faults } = await play(scenario, fates)
        if (faults.length > 0) return [...new Set(faults), JSON.stringify({ fates, scenario })].join("\n")
        isReached = cuts > 0
        if (!isReached) break
      }
    }
  return undefined
}

describe("a random tool acts at most as often as its contract allows, and its report is true", () => {
  for (const { seeds, title } of batchesOf(100, 25)) it(title, () => expectNoFailure(seeds, failureOf))

  it("if a crash interrupts the undo of a stopped call", () => expectNoFailure([910_221], failureOf))
  it("if a commit runs after an earlier attempt was left behind", () => expectNoFailure([910_067], failureOf))
})
