/**
 * A checkout of Toolscope that is installed and built: this one, or that of a release.
 */
import { execFile } from "node:child_process"
import { globSync, readdirSync, readFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { promisify } from "node:util"

export const here: string = resolve(import.meta.dirname, "../../..")

const releases = join(here, "packages/compat/released")

/** The folder with the record of a release. */
export const recordOf = (version: string): string => join(releases, version)

export const recordedVersions = (): ReadonlyArray<string> => readdirSync(releases)

export interface Package {
  readonly name: string
  readonly version: string
  readonly path: string
  readonly exports: { readonly [path: string]: { readonly types: string } | string | null }
  readonly private?: boolean
}

export const publishedIn = (root: string): ReadonlyArray<Package> =>
  globSync("packages/*/package.json", { cwd: root })
    .toSorted()
    .map((file) => join(root, file))
    .map((file) => ({ ...(JSON.parse(readFileSync(file, "utf8")) as Package), path: dirname(file) }))
    .filter((each) => each.private !== true)

/** Runs a script of this package against the built packages of `root`, and returns its output. */
export const runIn = async (root: string, script: string, ...args: ReadonlyArray<string>): Promise<string> => {
  const hook = new URL("resolveInCheckout.ts", import.meta.url).href
  const argv = ["--no-warnings", "--import", hook, join(import.meta.dirname, script), ...args]
  return (await promisify(execFile)(process.execPath, argv, { cwd: root, maxBuffer: 1e8 })).stdout
}
