/**
 * Records the quick tests of a tree: this checkout, or a commit that we take from git.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { hash } from "node:crypto"
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { delimiter, join, resolve } from "node:path"
import { here } from "../checkout.ts"
import { type Failure, listFailures, type Results } from "../releasedTests/judge.ts"
import { git, linkModules } from "../releasedTests/tree.ts"

const recorder = join(import.meta.dirname, "recorder")

const askGit = (...args: ReadonlyArray<string>): string =>
  git(here, ...args)
    .toString()
    .trim()

/** Returns `undefined` if git knows no such commit. */
export const findCommit = (name: string): string | undefined => {
  const args = ["rev-parse", "--verify", "--quiet", `${name}^{commit}`]
  const { status, stdout } = spawnSync("git", args, { cwd: here, encoding: "utf8" })
  return status === 0 ? stdout.trim() : undefined
}

export class NoTests extends Error {}

export const listFilesOf = (commit: string): ReadonlySet<string> =>
  new Set(askGit("ls-tree", "-rz", "--name-only", commit).split("\0"))

/** The folder for the recordings of a commit, which all worktrees share. Its name covers all else that affects them. */
export const findCache = (commit: string, vitestOptions: ReadonlyArray<string>): string => {
  const sources = readdirSync(recorder).map((name) => join(recorder, name))
  const texts = [...sources.toSorted(), join(here, "package-lock.json")].map((file) => readFileSync(file, "utf8"))
  const key = hash("sha1", JSON.stringify([texts, vitestOptions, process.version])).slice(0, 12)
  return resolve(here, askGit("rev-parse", "--git-common-dir"), "toolscope-same", `${commit}-${key}`)
}

/** The commit runs from its source, with the dependencies of this checkout. Does nothing if `folder` exists. */
export const layOutCommit = (folder: string, commit: string): void => {
  if (existsSync(folder)) return
  mkdirSync(folder)
  execFileSync("tar", ["-x"], { cwd: folder, input: git(here, "archive", commit) })
  for (const modules of globSync(["node_modules", "packages/*/node_modules"], { cwd: here }))
    linkModules(join(here, modules), join(folder, modules))
}

/** Adds to the `recordings`, and returns the tests and files that have failed. Vitest writes its results to `report`. */
export const recordTests = (
  tree: string,
  recordings: string,
  report: string,
  vitestArguments: ReadonlyArray<string>
): ReadonlyArray<Failure> => {
  const config = [`--config=${join(recorder, "config.ts")}`, "--configLoader=native", "--mode=only-quick"]
  const args = ["run", ...config, "--silent", "--reporter=json", `--outputFile.json=${report}`, ...vitestArguments]
  const PATH = [join(here, "node_modules/.bin"), process.env["PATH"]].join(delimiter)
  // the thorough runs have other seeds and names than the cached ones
  const env = { ...process.env, PATH, TOOLSCOPE_RECORDINGS: recordings, TOOLSCOPE_THOROUGH: undefined }
  rmSync(report, { force: true })
  const { stderr } = spawnSync("vitest", args, { cwd: tree, env, encoding: "utf8", maxBuffer: 1e9 })
  const results = existsSync(report) ? (JSON.parse(readFileSync(report, "utf8")) as Results) : undefined
  if (results === undefined || results.testResults.length === 0)
    throw new NoTests(`Vitest ran no test in ${tree}, with the arguments: ${vitestArguments.join(" ")}\n${stderr}`)
  return listFailures(results, tree)
}
