/**
 * The last release, and those of its tests that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.7.0", commit: "bea8b7fc0a10ae7232599a065dda33ac190b4b38" } as const

export const changes: ReadonlyArray<Change> = [
  {
    reason: "reworded",
    what: "The version is 0.8.0",
    tests: { "cli/test/live/run.test.ts": ["are 0 for help and version"] }
  }
]
