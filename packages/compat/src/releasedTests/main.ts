/**
 * `npm run compat:tests [-- VITEST-ARGUMENT…]`: runs the manual and the starter of the last release on this checkout.
 * Fails for each failure that `changes.ts` does not list. `--release=COMMIT` takes the tests of another commit, and
 * `--checkout=FOLDER` the packages of another checkout.
 */
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join, resolve } from "node:path"
import { here } from "../checkout.ts"
import { changes, lastRelease } from "./changes.ts"
import { judge, listFailures, type Results } from "./judge.ts"
import { layOut } from "./tree.ts"

const given = process.argv.slice(2)
const readFlag = (name: string): string | undefined =>
  given.find((arg) => arg.startsWith(`--${name}=`))?.slice(`--${name}=`.length)
const forVitest = given.filter((arg) => !/^--(?:release|checkout)=/.test(arg))
const release = readFlag("release")

const runTests = (folder: string): { readonly results: Results; readonly status: number | null } => {
  const report = join(folder, "results.json")
  const workers = forVitest.some((arg) => arg.startsWith("--maxWorkers")) ? [] : ["--maxWorkers=100%"]
  // the JSON report cuts the compared values short, so a second reporter prints them
  const reporters = ["--reporter=minimal", "--reporter=json", `--outputFile.json=${report}`]
  const args = ["run", "--silent", ...reporters, ...workers, ...forVitest]
  const PATH = [join(folder, "node_modules/.bin"), process.env["PATH"]].join(delimiter)
  const { status } = spawnSync("vitest", args, { cwd: folder, env: { ...process.env, PATH }, stdio: "inherit" })
  return { results: JSON.parse(readFileSync(report, "utf8")) as Results, status }
}

const folder = realpathSync(mkdtempSync(join(tmpdir(), "toolscope-released-")))
try {
  layOut(folder, resolve(readFlag("checkout") ?? here), release ?? lastRelease.commit)
  const { results, status } = runTests(folder)
  const failures = listFailures(results, join(folder, "packages"))
  const { breaks, unused } = judge(failures, release === undefined ? changes : [])
  // a filter may have skipped the listed tests
  const stale = given.length === 0 ? unused : []
  for (const { file, message, test } of breaks)
    console.log(`FAIL ${file} > ${test}\n     ${message.split("\n", 1)[0]!.slice(0, 300)}`)
  for (const test of stale) console.log(`FAIL ${test}\n     changes.ts lists it, but it does not fail`)
  console.log(
    `programs of ${release ?? lastRelease.version}: ${results.numPassedTests} pass, ${failures.length - breaks.length} fail as listed, ${breaks.length} break`
  )
  if (breaks.length + stale.length > 0 || (status !== 0 && failures.length === 0)) process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
