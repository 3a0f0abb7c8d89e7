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
  },
  {
    reason: "corrected",
    what: "The ticks of an open atomic scope carry a mark, so that the inbox finds a stranded job. Release 0.7 reads them",
    tests: {
      "durable/test/golden.test.ts": ["is what this version writes, or", "is what this version writes, and lists"]
    }
  },
  {
    reason: "reworded",
    what: "The keys of LogLayer contain the word effect. The declarations still compile without Effect",
    tests: { "promise/test/live/declarations.test.ts": ["use no Effect type"] }
  }
]
