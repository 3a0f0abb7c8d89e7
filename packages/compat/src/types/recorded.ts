/**
 * The recorded declarations of a release. Only those of the last release are in the tree, and git has the others.
 */
import { execFileSync } from "node:child_process"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { here, recordOf } from "../checkout.ts"

/** The text of each package's declarations, by the name of the package's folder. */
export type Declarations = ReadonlyMap<string, string>

const git = (...args: ReadonlyArray<string>): string =>
  execFileSync("git", args, { cwd: here, encoding: "utf8", maxBuffer: 1e8 })

const byFolder = (files: ReadonlyArray<string>, read: (file: string) => string): Declarations =>
  new Map(files.map((file) => [file.replace(".d.ts", ""), read(file)]))

export const hasTypesInTree = (version: string): boolean => existsSync(join(recordOf(version), "types"))

export const readDeclarations = (version: string): Declarations => {
  if (hasTypesInTree(version)) {
    const folder = join(recordOf(version), "types")
    return byFolder(readdirSync(folder), (file) => readFileSync(join(folder, file), "utf8"))
  }
  const path = `packages/compat/released/${version}/types`
  const deletion = git("rev-list", "-1", "HEAD", "--", path).trim()
  const tree = `${deletion}^:${path}`
  return byFolder(git("ls-tree", "--name-only", tree).trim().split("\n"), (file) => git("show", `${tree}/${file}`))
}
