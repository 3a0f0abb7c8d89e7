/**
 * Installs and runs the official conformance suite, and reads its results.
 */
import assert from "node:assert"
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

export interface Check {
  readonly id: string
  readonly status: string
  readonly description?: string
  readonly errorMessage?: string
}

const here = import.meta.dirname
const suite = join(here, "node_modules/@modelcontextprotocol/conformance")

export const install = (): void => {
  const stamp = join(here, "node_modules/.installed.json")
  const lock = readFileSync(join(here, "package-lock.json"), "utf8")
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === lock) return
  const args = ["ci", "--ignore-scripts", "--no-workspaces", "--no-audit", "--no-fund", "--prefer-offline"]
  const { status } = spawnSync("npm", args, { cwd: here, stdio: ["ignore", 2, 2], shell: process.platform === "win32" })
  assert.strictEqual(status, 0, "the suite could not be installed: see above")
  writeFileSync(stamp, lock)
}

/** The scenarios that count for this revision. The suite runs further ones without scoring them. */
export const requiredBy = (revision: string, side: "client" | "server"): ReadonlyArray<string> => {
  const yaml = readFileSync(join(suite, `requirements/${revision}.yaml`), "utf8")
  const [, list] =
    new RegExp(`^${side}:\\n((?: .*\\n)+)`, "m").exec(yaml) ??
    assert.fail(`the suite lists no scenarios for ${revision}`)
  return [...list!.matchAll(/^ +- (\S+)/gm)].map(([, name]) => name!)
}

/** Returns whether the suite has ended without a fault. `isQuiet`: drop its standard error. */
export const run = async (args: ReadonlyArray<string>, isQuiet = false): Promise<boolean> => {
  const child = spawn(process.execPath, [join(suite, "dist/index.js"), ...args], {
    cwd: here,
    stdio: ["ignore", "ignore", isQuiet ? "ignore" : 2]
  })
  const [code] = (await once(child, "exit")) as [number | null]
  return code === 0
}

/** The checks that the suite has written for a scenario; none if it did not run. */
export const checksIn = (results: string, name: string): ReadonlyArray<Check> => {
  const folder = (existsSync(results) ? readdirSync(results) : []).find((one) =>
    new RegExp(`^${name}-\\d{4}-`).test(one)
  )
  return folder === undefined
    ? []
    : (JSON.parse(readFileSync(join(results, folder, "checks.json"), "utf8")) as Array<Check>)
}
