/**
 * The source writes only names that the frozen types declare. This covers the keys that have no live type for the compiler to check.
 */
import { assert, it } from "@effect/vitest"
import { copyFileSync, existsSync } from "node:fs"
import { dump } from "../live/goldenRows.ts"
import { findInRows, makeTemporaryPath, pathOf, readFrozenTypes, readJson, run } from "./fixtures.ts"
import { recorders } from "./record.ts"

it.each(Object.entries(recorders))("the program %s stores only declared names", async (name, record) => {
  const [file, rows] = [makeTemporaryPath("log.db"), makeTemporaryPath("rows.json")]
  await run(record(file))
  dump(file, rows)
  if (!existsSync(pathOf(`0.11.0/${name}`))) copyFileSync(rows, pathOf(`0.11.0/${name}`))
  const names = readFrozenTypes()
  findInRows(names, readJson(rows))
  assert.deepStrictEqual([...names.undeclared], [], "undo the rename, or declare the new name in stored/format.ts")
})
