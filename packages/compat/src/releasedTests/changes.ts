/**
 * The last release, and those of its tests that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.8.0", commit: "c7f553a9ef54b17c7380181638211cb47bdb84b5" } as const

export const changes: ReadonlyArray<Change> = [
  {
    reason: "corrected",
    what: "everyRace accepts depth, and two changes in only",
    tests: { "testing/test/race/reports.test.ts": ["explains wrong test 3", "explains wrong test 8"] }
  },
  {
    reason: "reworded",
    what: "The version is 0.9.0",
    tests: { "cli/test/live/run.test.ts": ["are 0 for help and version"] }
  },
  {
    reason: "reworded",
    what: "Replaced names another run, because a double click within one process causes it too",
    tests: { "core/test/errorsPage.test.ts": ["lists every reason why a stored program cannot continue"] }
  },
  {
    reason: "reworded",
    what: "Warnings write Contract.once in place of once",
    tests: { "agent/test/runCalls/bypass.test.ts": ["warns a loop with"] }
  }
]
