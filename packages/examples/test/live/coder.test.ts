import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"

const demo = fileURLToPath(new URL("../../src/coder/demo.ts", import.meta.url))

it("the coding agent takes a correction, spares its server at Ctrl-C, and continues after a kill", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ["--conditions=@toolscope/source", demo])
  let at = 0
  for (const text of [
    "FAIL 999",
    "As you say",
    "0 failed",
    "round 3",
    "The dev server still answers",
    "The dev server has ended with its owner",
    "Round prices\n",
    "Committed. The dev server ended with the restart."
  ]) {
    at = stdout.indexOf(text, at)
    assert.isAtLeast(at, 0, `"${text}" is missing in:\n${stdout}`)
  }
}, 120_000)
