/**
 * Runs `.ci/gate` and `.ci/survey` in a small repository, whose `npm` only notes its arguments, and fails for `chaos:once`.
 */
import { assert, it } from "@effect/vitest"
import { execFileSync, spawnSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, dirname, join } from "node:path"

const root = join(import.meta.dirname, "../../../..")
const page = "packages/proof/SURVEY.md"

const newRepository = () => {
  const cwd = mkdtempSync(join(tmpdir(), "ci-"))
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(cwd, name)), { recursive: true })
    writeFileSync(join(cwd, name), text, { mode: 0o755 })
  }
  for (const name of [".ci", "scripts/surveyRows.mjs"]) cpSync(join(root, name), join(cwd, name), { recursive: true })
  write(page, "| step |\n| `npm run outside next` | passed | 240 | earlier |\n")
  write("bin/npm", '#!/bin/sh\necho "ran $*"\n[ "$3" != chaos:once ]\n')
  write("packages/durable/test/install.ts", "")
  const git = (...args: ReadonlyArray<string>): string =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], { cwd }).toString()
  git("init", "--quiet")
  git("add", ".")
  git("commit", "--quiet", "--message=Begin")
  const env = { ...process.env, PATH: join(cwd, "bin") + delimiter + process.env["PATH"] }
  const run = (...args: ReadonlyArray<string>) => spawnSync("bash", args, { cwd, env, encoding: "utf8" })
  const readRows = () => readFileSync(join(cwd, page), "utf8").trim().split("\n").slice(1)
  return { commit: git("rev-parse", "--short", "HEAD").trim(), readRows, run, write }
}

it("the gate passes on a commit, and refuses a change", () => {
  const { commit, run, write } = newRepository()
  const passed = run(".ci/gate")
  assert.strictEqual(passed.status, 0, passed.stdout)
  assert.include(passed.stdout, commit)
  write("new.ts", "")
  const refused = run(".ci/gate")
  assert.strictEqual(refused.status, 1)
  assert.include(refused.stdout, "new.ts")
  assert.notInclude(refused.stdout, "ran run")
})

it("the survey renews the rows of the steps that were asked for, with their commit", () => {
  const { commit, readRows, run, write } = newRepository()
  const withoutSeconds = () => readRows().map((row) => row.replace(/ \d+ \|(?= )/, ""))
  assert.strictEqual(run(".ci/survey", "chaos:once", "chaos:sagas").status, 1)
  write("packages/durable/test/install.ts", "// changed")
  assert.strictEqual(run(".ci/survey", "chaos:sagas").status, 0)
  assert.deepStrictEqual(withoutSeconds(), [
    "| `npm run outside next` | passed | earlier |",
    `| \`npm run proof chaos:once\` | **failed** | ${commit} |`,
    `| \`npm run proof chaos:sagas\` | passed | ${commit} with changes |`
  ])
})

it("the survey fails for a word that no step has", () => {
  const { status, stdout } = newRepository().run(".ci/survey", "chaso")
  assert.strictEqual(status, 1)
  assert.include(stdout, "no step contains chaso")
})
