/**
 * The last release, and those of its tests that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.6.0", commit: "b2310b44699506b80f2752ebc85370dcb4eb877d" } as const

export const changes: ReadonlyArray<Change> = [
  {
    reason: "reworded",
    what: "The version is 0.7.0",
    tests: { "cli/test/live/run.test.ts": ["are 0 for help and version"] }
  }
]
