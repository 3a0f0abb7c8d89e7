/**
 * The first Program of docs/jobs.md is killed between its two calls, and the next process finishes the job.
 * The test saves the page's file, and runs the page's commands.
 */
import { assert, expect, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../../manual/programs.ts"
import { save, wordsOf } from "../../manual/walkthrough.ts"

const page = readFileSync(join(root, "docs/jobs.md"), "utf8")
/** Each `$ node …` of the page, with the lines that follow it. */
const commands = [...page.matchAll(/^\$ node (.*)\n((?:[^$`].*\n)*)/gm)].map(([, line, output]) => ({
  args: wordsOf(line!),
  output: output!
}))

it("the first Program survives a kill, and repeats no finished call", async () => {
  const { node } = save("first-program", {}, page)
  const [killed, ...later] = commands
  await expect(node(...killed!.args)).rejects.toMatchObject({ signal: "SIGKILL", stdout: killed!.output })
  assert.lengthOf(later, 2)
  for (const { args, output } of later) assert.strictEqual(await node(...args), output)
})

it("the first Program has no type error", async () => {
  const { node } = save("first-program-types", {}, page)
  const flags = ["--ignoreConfig", "--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"]
  await node(join(root, "node_modules/ts7/bin/tsc"), ...flags, "order.ts")
})
