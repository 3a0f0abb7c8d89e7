/**
 * `.ci/release` skips a step whose inputs are unchanged. These tests plant a change in each kind of input, in memory, and see which steps are due.
 */
import { assert, describe, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type Checkout, readCheckout } from "../../../../scripts/release/checkout.ts"
import { type Key, listKeys, matches } from "../../../../scripts/release/keys.ts"
import { inputsOfFiles, steps } from "../../../../scripts/release/steps.ts"

const root = join(import.meta.dirname, "../../../..")
const checkout = readCheckout(root)
const nameOf = ({ step, test }: Key): string => test ?? step
const before = listKeys(checkout)
const everything = before.map(nameOf)

const dueIn = (changed: Checkout): ReadonlyArray<string> => {
  const hasPassed = (now: Key) => before.some((old) => old.key === now.key && nameOf(old) === nameOf(now))
  return listKeys(changed)
    .filter((now) => !hasPassed(now))
    .map(nameOf)
}

const dueAfterEdit = (file: string): ReadonlyArray<string> => {
  assert.include([...checkout.files, ...checkout.built], file)
  return dueIn({ ...checkout, read: (name) => checkout.read(name) + (name === file ? "\n" : "") })
}

const recipes = "packages/integration/test/proof/manual/sweep.recipes.test.ts"
const install = "packages/integration/test/proof/install/install.test.ts"
const kills = "packages/durable/test/proof/kill.test.ts"
const controls = "npm run proof controls -- --only once:"
const mutants = "npm run proof mutants -- --once"

describe("after a change", () => {
  it.each<[string, string, Array<string>, Array<string>]>([
    [
      "a page",
      "docs/jobs.md",
      ["publish_dry_run", recipes],
      [kills, controls, mutants, "llama", "npm run outside next"]
    ],
    ["a page that an app copies", "docs/chat.md", ["npm run outside next"], ["npm run outside deploy"]],
    ["a shipped page, whose links an install checks", "UPGRADING.md", [install], [kills, controls]],
    ["a file that such a link may name", "docs/deployment/Dockerfile", [install], [kills, controls]],
    ["the built core", "packages/core/dist/index.js", [kills, controls, mutants, "npm run eval", "llama"], []],
    ["a built adapter", "packages/adk/dist/index.js", [".ci/versions"], ["npm run proof jobs", "npm run outside once"]],
    ["a helper", "packages/durable/test/chaos/chaos.ts", ["npm run proof chaos"], ["npm run eval", mutants]],
    ["a test that judges faults", "packages/core/test/order.test.ts", [controls], [kills, mutants]],
    ["data with a computed name", "packages/core/test/golden/nestedJobs/1.json", [controls], [kills]],
    ["a scenario of the eval", "packages/eval/scenarios/17-receipt.json", ["npm run eval"], ["npm run proof jobs"]]
  ])("of %s, the steps that read it run again", (_, file, due, spared) => {
    const found = dueAfterEdit(file)
    assert.includeMembers([...found], due)
    assert.isEmpty(spared.filter((name) => found.includes(name) || !everything.includes(name)))
  })

  it("of one proof, only that file runs again", () => {
    assert.deepStrictEqual(dueAfterEdit(kills), [kills])
  })

  it.each(["packages/agent/test/live/chat.test.ts", "packages/proof/results.json"])("of %s, nothing runs", (file) => {
    assert.isEmpty(dueAfterEdit(file))
  })

  it.each(["package-lock.json", "vitest.workspace.ts", ".ci/release"])("of %s, everything runs again", (file) => {
    assert.deepStrictEqual(dueAfterEdit(file), everything)
  })

  it("of Node's version, everything runs again", () => {
    assert.include(checkout.environment, process.version)
    assert.deepStrictEqual(dueIn({ ...checkout, environment: "v99.0.0" }), everything)
  })

  it("that adds a file which no step claims, everything runs again", () => {
    const added = "packages/core/prices.csv"
    const read = (file: string) => (file === added ? "1,2" : checkout.read(file))
    assert.deepStrictEqual(dueIn({ ...checkout, files: [...checkout.files, added], read }), everything)
  })
})

/** A new folder with an empty `.ci`. */
const newRoot = (): string => {
  const folder = mkdtempSync(join(tmpdir(), "release-"))
  mkdirSync(join(folder, ".ci"))
  return folder
}

const bash = (folder: string, script: string) => spawnSync("bash", [script], { cwd: folder, encoding: "utf8" })

describe("the declared inputs", () => {
  it("cover exactly the steps of the release", () => {
    const folder = newRoot()
    copyFileSync(join(root, ".ci/release"), join(folder, ".ci/release"))
    const onlyPrints = ['step() { echo "$*"; }', "skip_passed() { echo keyed; }", "side_by_side() { $1; $2; }"]
    writeFileSync(join(folder, ".ci/steps"), [...onlyPrints, "none_failed() { :; }", "finish() { :; }"].join("\n"))
    const keyed = bash(folder, ".ci/release").stdout.split("keyed\n")[1]!.trim().split("\n")
    assert.sameMembers(keyed, Object.keys(steps))
    assert.sameMembers([...new Set(before.map(({ step }) => step))], keyed)
  })

  it("name only files that exist", () => {
    const patterns = [...Object.values(steps), ...Object.values(inputsOfFiles)].flatMap(
      ({ copies = [], reads = [], runs = [] }) => [...runs, ...reads, ...copies]
    )
    const all = new Set([...patterns, ...Object.keys(inputsOfFiles)])
    assert.isEmpty([...all].filter((pattern) => !checkout.files.some((file) => matches(file, pattern))))
  })
})

it("a script skips what has passed under its key, and runs what has failed, has changed or has no key", () => {
  const folder = newRoot()
  copyFileSync(join(root, ".ci/steps"), join(folder, ".ci/steps"))
  const script = [
    'source "$(dirname "$0")/steps"',
    'note() { echo "$*" >> ran; [ "$1" != broken ]; }',
    "skip_passed progress cat keys",
    ...["one", "tests", "broken", "keyless"].map((name) => `step note ${name}`),
    "finish"
  ]
  writeFileSync(join(folder, ".ci/script"), script.join("\n"))
  const runWith = (ofOne: string, ofTest: string) => {
    const keys = [`${ofOne}\tnote one`, "k\tnote tests\ta.ts", `${ofTest}\tnote tests\tb.ts`, "k\tnote broken"]
    writeFileSync(join(folder, "keys"), keys.join("\n"))
    writeFileSync(join(folder, "ran"), "")
    const { status, stdout } = bash(folder, ".ci/script")
    assert.deepStrictEqual([status, stdout.trim().split("\n").at(-1)], [1, "3 passed, 1 failed"])
    return readFileSync(join(folder, "ran"), "utf8").trim().split("\n")
  }
  assert.deepStrictEqual(runWith("k", "k"), ["one", "tests a.ts b.ts", "broken", "keyless"])
  assert.deepStrictEqual(runWith("k", "k"), ["broken", "keyless"])
  assert.deepStrictEqual(runWith("k", "new"), ["tests b.ts", "broken", "keyless"])
  assert.deepStrictEqual(runWith("new", "new"), ["one", "broken", "keyless"])
})
