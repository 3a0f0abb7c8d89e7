// The list of slow tests, which `npm test` leaves out and `npm run test:slow` runs. A test that the list does not name is quick.
//
// - **Two halves.** One rule, `isListed`, sorts every test, so the two commands together run each test once.
// - **Stale names warn.** Both commands say so if the list names a file or a test that does not exist.
// - **Guarantees stay.** Each file of tests to which docs/guarantees.md links keeps a quick test.
// - **Stored names stay.** The files of `guardsOfStoredNames` are quick, whatever they cost.
//
// Every other way to start Vitest ignores the list, and runs both halves.
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

/** For each test of a file, by its full name: the milliseconds of CPU that it took. */
export type Costs = Readonly<Record<string, number>>
export type CostsByFile = Readonly<Record<string, Costs>>
export type Half = "quick" | "slow"

/** About ten times the median. */
export const slowAboveMillis = 50

const root = new URL("../../../", import.meta.url)
export const listName = "scripts/vitest/slow/tests.json"
export const listPath: string = fileURLToPath(new URL(listName, root))

export const readList = (): CostsByFile => JSON.parse(readFileSync(listPath, "utf8")) as CostsByFile

export const isListed = (listed: Costs, test: string): boolean => Object.hasOwn(listed, test)

/** The guarantees link to the README and the rows of these two files. */
export const integrationTestsOfGuarantees: ReadonlyArray<string> = [
  "packages/integration/test/checkouts/checkouts.test.ts",
  "packages/integration/test/paths/guarantees.test.ts"
]

/** These may be the only tests that fail after the rename of a stored name. */
export const guardsOfStoredNames: ReadonlyArray<string> = [
  "packages/agent/test/storedFormat/replay.test.ts",
  "packages/agent/test/storedFormat/samples.test.ts",
  "packages/core/test/golden/storedNames.test.ts",
  "packages/durable/test/storedRows.test.ts"
]

export const readTestsOfGuarantees = (): ReadonlyArray<string> => {
  const page = readFileSync(new URL("docs/guarantees.md", root), "utf8")
  return [...(page.match(/(?<=\]\(\.\.\/)packages\/[^)]+\.test\.ts/g) ?? []), ...integrationTestsOfGuarantees]
}

/** A warning for each entry of a file that names none of its `tests`. */
export const describeStaleNames = (listed: Costs, tests: ReadonlyArray<string>): Array<string> =>
  Object.keys(listed)
    .filter((name) => !tests.includes(name))
    .map((name) => `${listName} names "${name}", but this file has no such test: rename or delete that line`)

/** See "Guarantees stay". */
export const findMistake = (listed: Costs, tests: ReadonlyArray<string>, isOfGuarantee: boolean): string | undefined =>
  isOfGuarantee && tests.every((name) => isListed(listed, name))
    ? `a guarantee relies on this file, but ${listName} names all its tests: delete one of those lines`
    : undefined

const selectSlow = (costs: Costs, isOfGuarantee: boolean): Costs => {
  const tests = Object.entries(costs)
  const cheapest = isOfGuarantee ? tests.toSorted(([, a], [, b]) => a - b)[0] : undefined
  return Object.fromEntries(tests.filter((test) => test[1] > slowAboveMillis && test !== cheapest))
}

/** Replaces the entries of the files that were measured. */
export const updateList = (
  list: CostsByFile,
  measured: CostsByFile,
  ofGuarantees: ReadonlyArray<string>
): CostsByFile => {
  const renewed = Object.entries(measured).map(([file, costs]) => [
    file,
    guardsOfStoredNames.includes(file) ? {} : selectSlow(costs, ofGuarantees.includes(file))
  ])
  const files = Object.entries<Costs>({ ...list, ...Object.fromEntries(renewed) })
  const withSlowTests = files.filter(([, costs]) => Object.keys(costs).length > 0)
  return Object.fromEntries(withSlowTests.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}
