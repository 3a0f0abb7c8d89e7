import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { fileURLToPath } from "node:url"

it("the adapters and their tests have the types of the real frameworks", () => {
  const cwd = fileURLToPath(new URL("../../../../", import.meta.url))
  const args = ["node_modules/ts7/bin/tsc", "-p", "tsconfig.frameworks.json"]
  const { status, stdout } = spawnSync(process.execPath, args, { cwd, encoding: "utf8" })
  assert.strictEqual(status, 0, stdout)
})
