/**
 * `npm run compat:same [-- COMMIT [VITEST-ARGUMENT…]]`: compares what the quick tests do in the working tree and in a commit,
 * by default `HEAD`. Fails for each difference.
 */
import { mkdtempSync, realpathSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseCLI } from "vitest/node"
import { here } from "../checkout.ts"
import type { Failure } from "../releasedTests/judge.ts"
import { type Compared, compareFile } from "./compare.ts"
import { isRecorded, listRecordedFiles, readRecordings } from "./recorder/recordings.ts"
import { listHiddenFailures, listIdleFilters, makeReport } from "./report.ts"
import { findCache, findCommit, layOutCommit, listFilesOf, NoTests, recordTests } from "./trees.ts"

const commandArguments = process.argv.slice(2)
const namesCommit = commandArguments[0]?.startsWith("-") === false
const commitName = namesCommit ? commandArguments[0]! : "HEAD"
const commit = findCommit(commitName)
if (commit === undefined) {
  console.error(
    `FAIL git knows no commit ${commitName}: name a commit before any path, as in "-- HEAD core/test/job", or fetch it`
  )
  process.exit(1)
}

const forVitest = commandArguments.slice(namesCommit ? 1 : 0)
const { filter: paths } = parseCLI(["vitest", "run", ...forVitest])
const workers = forVitest.find((arg) => arg.startsWith("--maxWorkers=")) ?? "--maxWorkers=100%"
const options = forVitest.filter((arg) => arg !== workers && !paths.includes(arg))

const scratch = realpathSync(mkdtempSync(join(tmpdir(), "toolscope-same-")))
const recordedBefore = findCache(commit, options)
const recordedAfter = join(scratch, "recordings")
const brokenFiles = new Set<string>()

/** Returns the tests that have failed. */
const record = (
  name: string,
  tree: string,
  recordings: string,
  args: ReadonlyArray<string>
): ReadonlyArray<Failure> => {
  const failures = recordTests(tree, recordings, join(scratch, "results.json"), [...args, ...options])
  for (const { file, message } of failures.filter(({ test }) => test === ""))
    brokenFiles.add(`FAIL ${file} cannot run in ${name}: ${message.split("\n", 1)[0]}`)
  return failures.filter(({ test }) => test !== "")
}

const recordWorkingTree = (args: ReadonlyArray<string>): ReadonlyArray<Failure> =>
  record("the working tree", here, recordedAfter, args)

const recordCommit = (args: ReadonlyArray<string>): void => {
  const tree = join(scratch, "tree")
  layOutCommit(tree, commit)
  record(commit.slice(0, 8), tree, recordedBefore, args)
}

const compareFiles = (files: ReadonlyArray<string>): ReadonlyArray<Compared> =>
  files.flatMap((file) => compareFile(file, readRecordings(recordedBefore, file), readRecordings(recordedAfter, file)))

/** A test with two possible traces may differ by chance in several runs, so a few files get more reruns. Many would take too long. */
const countReruns = (files: number): number => (files <= 10 ? 3 : 1)

/** Runs the files that differ again in both trees, to tell a change from a test that varies by itself. */
const confirmDifferences = (compared: ReadonlyArray<Compared>, reruns = 0): ReadonlyArray<Compared> => {
  const files = [...new Set(compared.filter(({ verdict }) => verdict._tag === "differs").map(({ file }) => file))]
  if (files.length === 0 || reruns >= countReruns(files.length)) return compared
  console.log(`running the files that differ again, in both trees: ${files.length}`)
  // with one worker, each file follows the same files in both trees
  recordCommit([...files, "--maxWorkers=1"])
  recordWorkingTree([...files, "--maxWorkers=1"])
  const settled = compared.filter(({ file }) => !files.includes(file))
  return confirmDifferences([...settled, ...compareFiles(files)], reruns + 1)
}

try {
  console.log("recording the working tree")
  const failedTests = recordWorkingTree([...paths, workers])
  const files = listRecordedFiles(recordedAfter)
  const ofCommit = listFilesOf(commit)
  const uncached = files.filter((file) => ofCommit.has(file) && !isRecorded(recordedBefore, file))
  if (uncached.length > 0) {
    console.log(`recording the files of ${commit.slice(0, 8)} that the cache lacks: ${uncached.length}`)
    recordCommit([...uncached, workers])
  }
  const isFiltered = paths.length + options.length > 0
  const compared = confirmDifferences(compareFiles(files))
  const { hasFailed, lines } = makeReport(compared, isFiltered)
  const faults = [...brokenFiles, ...listIdleFilters(paths, files, here)]
  for (const line of [...faults, ...listHiddenFailures(failedTests, compared), ...lines]) console.log(line)
  if (hasFailed || faults.length > 0) process.exitCode = 1
} catch (error) {
  if (!(error instanceof NoTests)) throw error
  console.error(`FAIL ${error.message.trim()}`)
  process.exitCode = 1
} finally {
  rmSync(scratch, { recursive: true, force: true })
}
