/**
 * The scenario with real processes must tell `Shell` from `exec`.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { expect, it, onTestFinished } from "vitest"
import { Eval, Scenario } from "../../src/index.ts"

const withExec = `
import { exec } from "node:child_process"
export default {
  name: "exec",
  can: [],
  turn: async () => ({ claims: [] }),
  shell: ({ signal }, { w }) =>
    new Promise((done) => exec(w, { shell: "bash", signal }, () => done({ claims: [{ call: "w", status: "unknown" }] })))
}`

it.runIf(process.platform === "linux")("passes Shell, and fails exec, whose processes outlive the abort", async () => {
  const folder = mkdtempSync(join(tmpdir(), "eval-exec-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, "exec.mjs"), withExec)
  const runners = [fileURLToPath(new URL("../../src/runners/library.ts", import.meta.url)), join(folder, "exec.mjs")]
  const results = await Eval.run({ runners, scenarios: Scenario.all().filter(({ name }) => name === "processes") })
  const faults = results.map(({ score }) => score?.marks.flatMap(({ detail }) => detail || []))
  expect(faults).toEqual([[], ["w still ran and had not been told to stop"]])
  expect(results.map(({ score }) => score?.attempts)).toEqual([1, 1])
})
