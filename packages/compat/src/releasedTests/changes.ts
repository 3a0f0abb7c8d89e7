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
  },
  {
    reason: "reworded",
    what: "The eval has two more scenarios, which do not apply to a runner without an MCP client or a shell",
    tests: {
      "eval/test/score.test.ts": [
        "can all be read, and have unique names",
        "does not give a full score in any scenario"
      ],
      "eval/test/live/ours.test.ts": ["gives Toolscope a full score"]
    }
  },
  {
    reason: "reworded",
    what: "The zoo has one more animal",
    tests: { "testing/test/zoo.test.ts": ["all have an expected outcome in this file", "confirmsItsStop"] }
  },
  {
    reason: "reworded",
    what: `The console's tab "Once" is called "Allow again"`,
    tests: { "integration/test/live/console.test.ts": ["releases an identity, and a note"] }
  }
]
