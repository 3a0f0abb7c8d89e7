/**
 * The agents of the benchmark do the same work.
 */
import { expect, it } from "vitest"
import { withContenders } from "../../src/steps.ts"

const names = ["sdk", "agent", "early"] as const

it("every agent runs each call that the server streams once, and gets the final answer", async () => {
  // a contender ends its process if it misses a call or the answer
  const samples = await withContenders(names, (run) =>
    Promise.all(names.map((name) => run(name, { words: 3, waits: [0, 1, 0], pause: 1 }, 2)))
  )
  expect(samples).toEqual(names.map(() => ({ wall: expect.any(Number), processor: expect.any(Number) })))
})
