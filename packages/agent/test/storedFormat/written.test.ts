/**
 * The source writes only names that the frozen types declare. This covers the keys that have no live type for the compiler to check.
 */
import { assert, it } from "@effect/vitest"
import { cpSync, existsSync } from "node:fs"
import { dump } from "../live/goldenRows.ts"
import { findInRows, makeTemporaryPath, pathOf, readFrozenTypes, readJson, run } from "./fixtures.ts"
import { recorders } from "./record.ts"

const programs = Object.entries(recorders).flatMap(([release, byName]) =>
  Object.entries(byName).map(([name, record]) => [name, record, pathOf(`${release}/${name}`)] as const)
)

it.each(programs)("the program %s stores only declared names", async (_, record, fixture) => {
  const [file, rows] = [makeTemporaryPath("log.db"), makeTemporaryPath("rows.json")]
  await run(record(file))
  dump(file, rows)
  if (!existsSync(fixture)) cpSync(rows, fixture)
  const names = readFrozenTypes()
  findInRows(names, readJson(rows))
  assert.deepStrictEqual([...names.undeclared], [], "undo the rename, or declare the new name in stored/format.ts")
})
