/**
 * Compares the failures of a release's tests with the changes that we have accepted. Pure.
 */
import { relative } from "node:path"

export interface Change {
  /** Words of UPGRADING.md that give the step for this break. */
  readonly step: string
  /** By file below `packages/`: a part of the name of each test that fails for it. */
  readonly tests: Readonly<Record<string, ReadonlyArray<string>>>
}

interface TestResult {
  readonly fullName: string
  readonly status: string
  readonly failureMessages: ReadonlyArray<string> | null
}

/** The part of Vitest's JSON report that we read. */
export interface Results {
  readonly numPassedTests: number
  readonly testResults: ReadonlyArray<{
    readonly name: string
    readonly status: string
    readonly message: string
    readonly assertionResults: ReadonlyArray<TestResult>
  }>
}

export interface Failure {
  readonly file: string
  /** Empty if the file has failed as a whole. */
  readonly test: string
  readonly message: string
}

export const listFailures = ({ testResults }: Results, packages: string): ReadonlyArray<Failure> =>
  testResults.flatMap(({ assertionResults, message, name, status }) => {
    const file = relative(packages, name)
    const failed = assertionResults
      .filter((test) => test.status === "failed")
      .map(({ failureMessages, fullName }) => ({ file, test: fullName, message: failureMessages?.[0] ?? "" }))
    const hasOwnFailure = status === "failed" && (failed.length === 0 || message !== "")
    return hasOwnFailure ? [...failed, { file, test: "", message }] : failed
  })

export interface Verdict {
  readonly breaks: ReadonlyArray<Failure>
  /** The listed tests that did not fail. */
  readonly unused: ReadonlyArray<string>
}

export const judge = (failures: ReadonlyArray<Failure>, changes: ReadonlyArray<Change>): Verdict => {
  const listed = changes.flatMap(({ tests }) =>
    Object.entries(tests).flatMap(([file, names]) => names.map((name) => ({ file, name })))
  )
  const explains = ({ file, name }: (typeof listed)[number], failure: Failure): boolean =>
    failure.file === file && failure.test.includes(name)
  return {
    breaks: failures.filter((failure) => !listed.some((one) => explains(one, failure))),
    unused: listed
      .filter((one) => !failures.some((failure) => explains(one, failure)))
      .map(({ file, name }) => `${file} > ${name}`)
  }
}
