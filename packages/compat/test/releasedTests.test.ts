import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { changes, lastRelease } from "../src/releasedTests/changes.ts"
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
  const { breaks, unused } = judge(failures, [{ step: "", tests: { a: ["words"], c: ["words"] } }])
  expect(breaks.map(({ file, test }) => `${file}: ${test}`)).toEqual(["a: pays once", "b: old words", "c: "])
  expect(unused).toEqual(["c > words"])
})

it("UPGRADING.md has the step for each listed change", () => {
  const upgrading = readFileSync(new URL("../../../UPGRADING.md", import.meta.url), "utf8")
  const section = upgrading.split(/^## /m).find((text) => text.startsWith(`From ${lastRelease.version.slice(0, -2)}\n`))
  expect(section).toBeDefined()
  for (const { step } of changes) expect(section).toContain(step)
})
