/**
 * Chooses the files of an audit.
 */
import { closeSync, openSync, readdirSync, readFileSync, readSync, statSync } from "node:fs"
import { join, resolve, sep } from "node:path"

const isCode = (name: string): boolean => /\.[cm]?[jt]sx?$/.test(name) && !/\.d\.[cm]?ts$|[.-]min\.[cm]?js$/.test(name)

const output = new Set(["dist", "build", "out", "coverage"])

/** All source files, sorted. `path` may also be a file. Does not follow symbolic links below it. */
export const filesIn = (path: string): ReadonlyArray<string> => {
  if (statSync(path).isFile()) return [path]
  const isInstalled = resolve(path).split(sep).includes("node_modules")
  const files: Array<string> = []
  const folders = [path]
  for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
    for (const entry of listed(folder)) {
      const { name } = entry
      if (entry.isFile() && isCode(name)) files.push(join(folder, name))
      const isSkipped = name === "node_modules" || name.startsWith(".") || (output.has(name) && !isInstalled)
      if (entry.isDirectory() && !isSkipped) folders.push(join(folder, name))
    }
  }
  return files.sort()
}

/** Folders that we may not read count as empty. */
const listed = (folder: string) => {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch {
    return []
  }
}

/** The syntax tree of dense code needs about 250 times the memory of its text. */
const maxMegabytes = 3
const maxBytes = maxMegabytes * 1_000_000

const readStart = (path: string): Buffer => {
  const bytes = Buffer.alloc(maxBytes)
  const file = openSync(path, "r")
  try {
    return bytes.subarray(0, readSync(file, bytes))
  } finally {
    closeSync(file)
  }
}

/** The text of a file, or `undefined` if it is binary or minified. Throws if it is any other file that is too large. */
export const readCode = (path: string): string | undefined => {
  if (statSync(path).size <= maxBytes) return codeOf(readFileSync(path))
  if (codeOf(readStart(path)) === undefined) return undefined
  throw new Error(`larger than ${maxMegabytes} MB: audit its sources, or pass its text to Audit.text`)
}

const codeOf = (bytes: Buffer): string | undefined => {
  if (bytes.subarray(0, 8_000).includes(0)) return undefined
  const code = bytes.toString("utf8")
  const lines = code.split("\n").length
  return code.length > 5_000 && code.length / lines > 500 ? undefined : code
}
