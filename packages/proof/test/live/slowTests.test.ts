/**
 * `npm test` and `npm run test:slow` split the tests by a list. These tests run our Vitest configuration on a small repository.
 */
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import {
  type CostsByFile,
  findMistake,
  guardsOfStoredNames,
  listName,
  updateList
} from "../../../../scripts/vitest/slow/list.ts"

const root = join(import.meta.dirname, "../../../..")
const file = "packages/shop/test/shop.test.ts"
const tests = `import { describe, it } from "vitest"
describe("a shop", () => it.each(["sells", "sweeps"])("%s", (name) => console.log("ran: " + name)))`

const newRepository = (list: CostsByFile): string => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "halves-")))
  for (const name of ["package.json", "vitest.workspace.ts", "scripts/vitest", "packages/eval/peers/resolve.ts"])
    cpSync(join(root, name), join(folder, name), { recursive: true })
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"))
  const files = {
    [file]: tests,
    [listName]: JSON.stringify(list),
    "docs/guarantees.md": "",
    "scripts/vitest/warnings.ts": ""
  }
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  return folder
}

const { scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { scripts: Record<string, string> }

const run = (cwd: string, script: string, ...more: ReadonlyArray<string>) => {
  const args = ["node_modules/vitest/vitest.mjs", ...scripts[script]!.split(" ").slice(1), "--silent=false", ...more]
  const { status, stderr, stdout } = spawnSync(process.execPath, args, { cwd, encoding: "utf8" })
  return { status, output: stdout + stderr, ran: [...(stdout.match(/(?<=ran: )\w+/g) ?? [])] }
}

it("the two commands together run each test once, and any other command runs both halves", () => {
  const folder = newRepository({ [file]: { "a shop > sweeps": 900 } })
  const quick = run(folder, "test")
  assert.deepStrictEqual([quick.status, quick.ran], [0, ["sells"]], quick.output)
  assert.include(quick.output, "npm run test:slow")
  assert.deepStrictEqual(run(folder, "test:slow").ran, ["sweeps"])
  assert.deepStrictEqual(run(folder, "test:all", "--project=quick").ran, ["sells", "sweeps"])
})

it.each<[string, CostsByFile, string]>([
  ["test", { [file]: { "a shop > closes": 900 } }, '"a shop > closes", but this file has no such test'],
  ["file", { "packages/shop/test/gone.test.ts": { sweeps: 900 } }, "packages/shop/test/gone.test.ts"]
])("a list that names a missing %s only warns", (_, list, message) => {
  const { output, ran, status } = run(newRepository(list), "test")
  assert.include(output, message)
  assert.deepStrictEqual([status, ran], [0, ["sells", "sweeps"]])
})

it("the file of a guarantee keeps a quick test", () => {
  const costs = { cheaper: 200, dearer: 900 }
  assert.include(findMistake(costs, Object.keys(costs), true), "a guarantee relies on this file")
  assert.isUndefined(findMistake(costs, Object.keys(costs), false))
  assert.deepStrictEqual(updateList({}, { a: costs, b: costs, c: { quick: 3 } }, ["a"]), {
    a: { dearer: 900 },
    b: costs
  })
})

it("a file that guards stored names stays quick", () => {
  const measured = Object.fromEntries(guardsOfStoredNames.map((file) => [file, { replays: 900 }]))
  assert.deepStrictEqual(updateList({}, measured, []), {})
})
