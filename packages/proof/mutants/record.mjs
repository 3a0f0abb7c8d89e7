// Records results line by line in the cache folder, so that `--resume` can continue an interrupted run.
import { createHash } from "node:crypto"
import { appendFileSync, existsSync, globSync, mkdirSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { root } from "./copy.mjs"

/** A hash of the contents of these files. A recorded result is valid only while the hash stays the same. */
export const fingerprint = (...patterns) => {
  const hash = createHash("sha256")
  for (const file of globSync(patterns, { cwd: root }).sort()) hash.update(file).update(readFileSync(join(root, file)))
  return hash.digest("hex").slice(0, 16)
}

/** Opens the record of a command. Keys must name the subject and everything on which the result depends. */
export const openRecord = (name, resume) => {
  const folder = join(root, "node_modules/.cache/toolscope")
  const file = join(folder, `${name}.ndjson`)
  mkdirSync(folder, { recursive: true })
  if (!resume) rmSync(file, { force: true })
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").filter(Boolean) : []
  const known = new Map(lines.map((line) => JSON.parse(line)))
  return {
    get: (key) => known.get(key),
    set: (key, value) => {
      known.set(key, value)
      appendFileSync(file, `${JSON.stringify([key, value])}\n`)
    }
  }
}
