/**
 * A checkout ends whole after every pair of events, and in a sample of longer stories.
 */
import { chunksOf } from "effect/Array"
import { describe, it } from "vitest"
import { sample, scaled } from "../../../../scripts/vitest/effort.ts"
import { useVirtualTime } from "../../../../scripts/vitest/virtualClock.ts"
import { assertWhole } from "../checkouts/onSqlite.ts"
import { longer, pairs, programs } from "../checkouts/stories.ts"

useVirtualTime()

describe.each(programs)("%s", (program) => {
  const parts = chunksOf(sample(pairs(program), 11), 100)
  for (const [i, stories] of parts.entries())
    it(`ends whole after every pair of events, part ${i + 1} of ${parts.length}`, () => assertWhole(stories))
  it("ends whole in longer stories", () => assertWhole(longer(program, scaled(100))))
})
