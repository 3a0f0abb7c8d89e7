/**
 * The quick tests whose requests, ticks or events differ from those of the last release on purpose. Empty the list when you
 * record the next release.
 */
import type { Change } from "./report.ts"

export const changes: ReadonlyArray<Change> = [
  {
    reason: "corrected",
    what: "After its earlier runs, a sweep makes further ones in which the stop lands inside a handler",
    tests: {
      "core/test/commit/edges.test.ts": ["checks the fence and starts the effect in one synchronous step"],
      "proof/test/sweep.fanout.test.ts": ["whose owner is interrupted at many steps"]
    }
  }
]
