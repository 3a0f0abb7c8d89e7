/**
 * Only a package's table of behaviours may compare a stored version: see "Add a rule" in docs/contributing/replay.md.
 */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"

const packages = join(import.meta.dirname, "../..")

const tables = [
  "core/src/internal/data/formats/rulesVersion.ts",
  "agent/src/internal/rules.ts",
  "code/src/internal/guest/rules.ts"
]

/** These choose no behaviour: they migrate a schema, or mark or refuse a format that a release cannot read. */
const formatChecks = [
  "core/src/internal/plan/document.ts: if (version !== undefined && version !== 1) {",
  "durable/src/internal/schema.ts: if (storedVersion === 0)",
  "durable/src/internal/schema.ts: let isCurrent = storedVersion !== 1"
]

const version = String.raw`\b(?:\w*[rR]ules(?:Of|VersionIn)?|\w+Words|\w*[vV]ersion)\b(?:\([^()]*\))?(?: \?\? \d+)?\)*`
const number = String.raw`(?:\d+|(?:current|first)(?:\w*Rules|\w+Words|Version))\b`
const operator = " (?:[<>]=?|[!=]==?) "
const comparison = new RegExp(
  [
    version + operator + number,
    String.raw`\b${number}${operator}[\w.?(]*${version}(?![.\w])`,
    String.raw`\b(?:asyncRules|planWords|wrapperWords)${operator}`,
    String.raw`switch \([\w.?]*${version} \{`
  ].join("|")
)

const comparesVersion = (line: string): boolean => !/^(?:\/\/|\/?\*)/.test(line) && comparison.test(line)

it("finds no comparison of a stored version outside the tables", () => {
  const found = globSync("*/src/**/*.ts", { cwd: packages })
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => !tables.includes(file))
    .flatMap((file) =>
      readFileSync(join(packages, file), "utf8")
        .split("\n")
        .map((line) => line.trim())
        .filter(comparesVersion)
        .map((line) => `${file}: ${line}`)
    )
  expect(found.toSorted()).toEqual(formatChecks)
})

it.each([
  ["run.opening.rules === 1", true],
  ["(yield* Session.rules(log, id)) === 1", true],
  ["(answer.rules ?? 1) > 2", true],
  ["2 <= stored.version", true],
  ["stored.version > currentVersion", true],
  ["wrapperWords === undefined", true],
  ["switch (turn.rules) {", true],
  ["rules.length === 0", false],
  ["0 < rules.length", false],
  ["rules === undefined ? {} : { rules }", false],
  ["// rules > 1", false]
])("tells whether `%s` compares a version", (line, expected) => {
  expect(comparesVersion(line)).toBe(expected)
})
