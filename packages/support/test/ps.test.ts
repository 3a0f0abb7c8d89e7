import { assert, it } from "@effect/vitest"
import { parseRows } from "../src/internal/ps.ts"

it("reads the rows of ps in the layout of macOS, and orders their starts across a new year", () => {
  const text = [
    "  412     1   412 Ss   Thu Dec 31 23:59:59 2026    ",
    "99998   412   412 Z+   Fri Jan  1 00:00:00 2027    ",
    "ps: some warning"
  ].join("\n")
  assert.deepStrictEqual(parseRows(text), [
    { pid: 412, parent: 1, group: 412, session: 412, started: 2026_12_31_23_59_59, hasEnded: false },
    { pid: 99998, parent: 412, group: 412, session: 412, started: 2027_01_01_00_00_00, hasEnded: true }
  ])
})
