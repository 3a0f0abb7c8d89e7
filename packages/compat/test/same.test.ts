import { describe, expect, it } from "vitest"
import { compareFile, compareTest } from "../src/same/compare.ts"
import { normalize, serialize } from "../src/same/recorder/normalize.ts"
import { kinds, type Trace } from "../src/same/recorder/recordings.ts"
import { describeDifference, listHiddenFailures, listIdleFilters, makeReport } from "../src/same/report.ts"

const ticks = (...texts: ReadonlyArray<string>): Trace => texts.map((text) => ["tick", text])

describe("a test", () => {
  it("differs at the first of two entries that have swapped places", () => {
    expect(compareTest([ticks("a", "b", "c")], [ticks("a", "c", "b")])).toMatchObject({
      difference: { index: 1, before: ["tick", "b"], after: ["tick", "c"] }
    })
  })

  it("differs if one trace ends early", () => {
    expect(compareTest([ticks("a")], [ticks("a", "b")])).toMatchObject({ difference: { index: 1, before: undefined } })
    expect(compareTest([ticks("a")], [ticks()])).toMatchObject({ difference: { index: 0, after: undefined } })
  })

  it("is the same if any run of one commit equals a run of the other", () => {
    expect(compareTest([ticks("a"), ticks("b")], [ticks("c"), ticks("b")])._tag).toBe("same")
  })

  it("varies if the runs of either commit disagree at the difference", () => {
    expect(compareTest([ticks("a"), ticks("b")], [ticks("c")])._tag).toBe("varies")
    expect(compareTest([ticks("a")], [ticks("b"), ticks("c")])._tag).toBe("varies")
  })

  it("differs if it varies only after the difference", () => {
    expect(compareTest([ticks("a", "1"), ticks("a", "2")], [ticks("b", "3")])._tag).toBe("differs")
  })

  it("is not compared if only one commit has it", () => {
    const compared = compareFile("a", [{ old: ticks("a") }], [{ constructor: ticks("a") }])
    expect(compared.map(({ verdict }) => verdict._tag)).toEqual(["unmatched", "unmatched"])
  })
})

describe("a trace", () => {
  const machine = { root: "/repo", temporaryFolder: "/temp" }
  const clean = (...values: ReadonlyArray<object>): ReadonlyArray<string> =>
    normalize(ticks(...values.map((value) => JSON.stringify(value))), machine).map(([, json]) => json)

  it("loses stack frames and paths, and keeps the words around them", () => {
    const stack = "Error: no\n    at run (file:///repo/packages/core/src/a.ts:1:2)\n    at next\ncause"
    expect(clean({ stack, file: "/temp/log-a1B2c3/db", at: "/repo/packages/core/src/b.ts:3:4" })).toEqual([
      String.raw`{"stack":"Error: no\ncause","file":"<tmp>/log-<random>/db","at":"<source>"}`
    ])
  })

  it("still shows which random ids are equal", () => {
    const [first, second] = ["run_0123456789abcdef", "run_vvvvvvvvvvvvvvvv"]
    expect(clean([first, second], [first])).toEqual(['["run_<id 1>","run_<id 2>"]', '["run_<id 1>"]'])
  })

  it("does not show how many messages earlier tests have sent", () => {
    expect(clean({ heard: 1_800_000_000_009 }, { heard: 3 })).toEqual(['{"heard":<message 1>}', '{"heard":3}'])
  })

  it("keeps the order of nested keys only in a request", () => {
    expect(serialize("tick", { value: { b: 1, a: 2n } })).toBe('{"value":{"a":"2n","b":1}}')
    expect(serialize("model request", { value: { b: 1, a: 2 } })).toBe('{"value":{"b":1,"a":2}}')
  })
})

describe("the report", () => {
  const everyKind: Trace = kinds.map((kind) => [kind, "{}"])
  const compare = (before: Trace, after: Trace) => compareFile("packages/a", [{ pays: before }], [{ pays: after }])

  it("shows the words around a difference in a long entry", () => {
    const padding = "x".repeat(1_000)
    const [before, after] = ticks(`${padding} Try again ${padding}`, `${padding} Try later ${padding}`)
    expect(describeDifference({ index: 2, before, after })).toMatch(
      /^ {2}entry 3\n {2}- tick …x{1,150} Try again x{1,150}…\n {2}\+ tick …x+ Try later x+…$/
    )
  })

  it("fails for a difference", () => {
    expect(makeReport(compare([], everyKind), false).hasFailed).toBe(true)
    expect(makeReport(compare(everyKind, everyKind), false).hasFailed).toBe(false)
  })

  it("fails for a path that matches no file, although another one does", () => {
    const paths = ["core/test/job", "./packages/core/", "/repo/packages/core/test/job/a.test.ts:4", "core/test/jbo"]
    expect(listIdleFilters(paths, ["packages/core/test/job/a.test.ts"], "/repo")).toEqual([
      expect.stringContaining("FAIL no quick test has run for core/test/jbo")
    ])
  })

  it("names a failed test that records nothing", () => {
    const failures = [{ file: "packages/a", test: "pays", message: "" }]
    expect(listHiddenFailures(failures, compare([], []))).toEqual([expect.stringContaining("packages/a > pays")])
    expect(listHiddenFailures(failures, compare(ticks("a"), ticks("b")))).toEqual([])
  })

  it("fails if one hook sees nothing in all tests, or no hook sees anything in the chosen ones", () => {
    expect(makeReport(compare(ticks("a"), ticks("a")), false).hasFailed).toBe(true)
    expect(makeReport(compare(ticks("a"), ticks("a")), true).hasFailed).toBe(false)
    expect(makeReport(compare([], []), true).hasFailed).toBe(true)
  })
})
