import { expect, it } from "vitest"
import { judge, listFailures } from "../src/releasedTests/judge.ts"

const failing = (name: string, ...tests: ReadonlyArray<string>) => ({
  name: `/packages/${name}`,
  status: "failed",
  message: "",
  assertionResults: tests.map((fullName) => ({ fullName, status: "failed", failureMessages: ["no"] }))
})

it("a listed change excuses only its own tests, and no file that cannot load", () => {
  const testResults = [failing("a", "old words", "pays once"), failing("b", "old words"), failing("c")]
  const failures = listFailures({ numPassedTests: 0, testResults }, "/packages")
  const { breaks, unused } = judge(failures, [{ reason: "reworded", what: "", tests: { a: ["words"], c: ["words"] } }])
  expect(breaks.map(({ file, test }) => `${file}: ${test}`)).toEqual(["a: pays once", "b: old words", "c: "])
  expect(unused).toEqual(["c > words"])
})

it("a test that depends on timing may pass or fail", () => {
  const failures = listFailures({ numPassedTests: 0, testResults: [failing("a", "one piece")] }, "/packages")
  const changes = [{ reason: "timing", what: "", tests: { a: ["one piece", "two pieces"] } }] as const
  expect(judge(failures, changes)).toEqual({ breaks: [], unused: [] })
})
