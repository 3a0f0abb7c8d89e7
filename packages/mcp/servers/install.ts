/** Installs the pinned servers, which lie outside the workspace. */
import assert from "node:assert"
import { spawnSync } from "node:child_process"
import { fileURLToPath } from "node:url"

export const here: string = fileURLToPath(new URL("./", import.meta.url))

export const install = (): void => {
  if (spawnSync("npm", ["ls", "--no-workspaces"], { cwd: here, stdio: "ignore" }).status === 0) return
  const args = ["ci", "--ignore-scripts", "--no-workspaces", "--no-audit", "--no-fund"]
  assert.strictEqual(spawnSync("npm", args, { cwd: here, stdio: ["ignore", 2, 2] }).status, 0)
}
