/**
 * The last release, and those of its tests that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.9.0", commit: "31687e8db53319743480c50d1943f9f7d5bc5896" } as const

export const changes: ReadonlyArray<Change> = [
  {
    reason: "reworded",
    what: "The version is 0.10.0",
    tests: { "cli/test/live/run.test.ts": ["are 0 for help and version"] }
  },
  {
    reason: "corrected",
    what: "A new write with once may be a second one, so it leaves a mark for review, and stamps have version 2. Release 0.9 reads both",
    tests: {
      "durable/test/scopes.edges.test.ts": ["keeps a row for review only if a write with once"],
      "durable/test/golden.test.ts": ["with entries for review is what", "with shared rooms is what"]
    }
  },
  {
    reason: "reworded",
    what: "The eval has a sixteenth scenario",
    tests: {
      "eval/test/score.test.ts": ["can all be read, and have unique names"],
      "eval/test/live/ours.test.ts": ["gives Toolscope a full score"]
    }
  }
]
