/**
 * The order in which a diverged job tries the words of earlier releases.
 */
import { assert, it } from "vitest"
import { currentWording } from "../../../src/internal/data/wording/storedWords.ts"
import { DivergenceRetries } from "../../../src/internal/job/replay/divergenceRetries.ts"
import { Diverged } from "../../../src/SessionError.ts"

it.each<[readonly [string, string, string?], ReadonlyArray<string>]>([
  [["today", "today"], ["today"]],
  [
    ["today", "0.5"],
    ["today", "0.5"]
  ],
  [
    ["today", "today", "0.11"],
    ["today", "0.11"]
  ],
  [
    ["today", "0.5", "0.11"],
    ["today", "0.11", "0.5"]
  ]
])("a job with the phrase %j tries %j, and then fails with its first error", (phrase, expected) => {
  const retries = new DivergenceRetries(currentWording)
  const tried: Array<string> = []
  let verdict: Diverged | "again"
  do {
    const text = retries.words<string>(...phrase)
    tried.push(text)
    const error = new Diverged({ run: "1", why: text })
    verdict = retries.retryOrFail({ error, place: "1", mayBeDueToWording: retries.mayNeedOldWords })
  } while (verdict === "again")
  assert.deepStrictEqual([tried, verdict.why], [expected, "today"])
})
