/** A stored plan that has met an outage continues when its command runs again. */
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

const bin = fileURLToPath(new URL("../../bin/toolscope.mjs", import.meta.url))

it.for([
  [503, [1, 0]],
  [404, [1, 1]]
] as const)("after a read's %i, two runs exit with %j", ([status, exitCodes], { onTestFinished }) => {
  const cwd = mkdtempSync(join(tmpdir(), "failed-plan-"))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(join(cwd, "plan.json"), JSON.stringify({ toolscope: 1, plan: { call: "rate" } }))
  const toolsModule = `import { contract, tool } from "${new URL("../../../promise/dist/index.js", import.meta.url).href}"
const execute = () => (process.env.IS_DOWN ? Promise.reject(Object.assign(new Error("no rate"), { status: ${status} })) : 1.08)
export default [tool({ name: "rate", contract: contract.readOnly, execute })]`
  writeFileSync(join(cwd, "tools.mjs"), toolsModule)
  const line = [bin, "run", "plan.json", "--tools", "tools.mjs", "--session", "nightly", "--log", "log.db", "--quiet"]
  const runWith = (IS_DOWN: string) =>
    spawnSync(process.execPath, line, { cwd, env: { ...process.env, IS_DOWN } }).status
  assert.deepStrictEqual([runWith("yes"), runWith("")], [...exitCodes])
})
