/**
 * Installs the frameworks into this folder, for the scoreboard and for the tests of the adapters. They are too heavy for `npm ci`.
 */
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

/** Installs the lockfile of a folder. Does nothing if it has not changed since the last install. */
export const installPinned = (folder: URL, what: string): void => {
  const stamp = new URL("node_modules/.installed.json", folder)
  const lock = readFileSync(new URL("package-lock.json", folder), "utf8")
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === lock) return
  console.error(`installing ${what} into ${fileURLToPath(folder)} …`)
  const { status } = spawnSync("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"], {
    cwd: folder,
    stdio: ["ignore", 2, 2],
    shell: process.platform === "win32"
  })
  if (status !== 0) throw new Error(`${what} could not be installed: see above`)
  writeFileSync(stamp, lock)
}

export default function install(): void {
  installPinned(new URL("./", import.meta.url), "half a gigabyte of frameworks")
}
