/**
 * The last release, and those of its tests that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.10.0", commit: "f55ad9e13f23c35c76b1dc7a0de90d3e355bd108" } as const

export const changes: ReadonlyArray<Change> = [
  {
    reason: "reworded",
    what: "The version is 0.11.0",
    tests: { "cli/test/live/run.test.ts": ["are 0 for help and version"] }
  }
]
