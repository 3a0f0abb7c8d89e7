/**
 * The last release, and those of its tests that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.11.0", commit: "30bf5916b28eabd5411d191a14baa65fdd7fa754" } as const

export const changes: ReadonlyArray<Change> = [
  {
    reason: "reworded",
    what: "The version is 0.12.0",
    tests: { "cli/test/live/run.test.ts": ["are 0 for help and version"] }
  }
]
