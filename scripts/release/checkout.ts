// What the keys of the release's steps are computed from. All paths are relative to the root, with forward slashes.
import { execFileSync } from "node:child_process"
import { existsSync, globSync, readFileSync } from "node:fs"
import { join } from "node:path"

export interface Checkout {
  /** The files that git tracks, or would add. */
  readonly files: ReadonlyArray<string>
  /** The JavaScript below `packages/NAME/dist`. */
  readonly built: ReadonlyArray<string>
  /** One character for each byte, so that no change of a binary file is lost. */
  readonly read: (file: string) => string
  /** The version of Node, the platform, and the variables that change what a step does. */
  readonly environment: string
}

export const readCheckout = (root: string): Checkout => {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]
  const names = execFileSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: 1e8 }).split("\0")
  const variables = Object.entries(process.env).filter(([name]) =>
    /^(TOOLSCOPE_|LLAMA_SERVER$|PYTHON$|NODE_OPTIONS$)/.test(name)
  )
  return {
    files: names.filter((name) => name !== "" && existsSync(join(root, name))),
    built: globSync("packages/*/dist/**/*.{js,cjs}", { cwd: root }).map((file) => file.replaceAll("\\", "/")),
    read: (file) => readFileSync(join(root, file), "latin1"),
    environment: [process.version, process.platform, process.arch, ...variables.map(String).toSorted()].join(" ")
  }
}
