/**
 * Installs the frameworks into this folder, for the scoreboard and for the tests of the adapters. They are too heavy for `npm ci`.
 */
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"

const here = new URL("./", import.meta.url)

/** Does nothing if the lockfile has not changed since the last install. */
export default function install(): void {
  const stamp = new URL("node_modules/.installed.json", here)
  const lock = readFileSync(new URL("package-lock.json", here), "utf8")
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === lock) return
  console.error("installing the frameworks, half a gigabyte, into packages/eval/peers …")
  const { status } = spawnSync("npm", ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"], {
    cwd: here,
    stdio: ["ignore", 2, 2],
    shell: process.platform === "win32"
  })
  if (status !== 0) throw new Error("the frameworks could not be installed: see above")
  writeFileSync(stamp, lock)
}
