/**
 * Runs the programs in the documentation that start processes or servers, each in a process of its own.
 * `npm run check` checks the types of all programs.
 */
import { assert, describe, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { comments, pages, root, write } from "../../manual/programs.ts"

const node = (
  ...args: ReadonlyArray<string>
): Promise<{ readonly isDone: boolean; readonly out: string; readonly err: string }> =>
  new Promise((resolve) => {
    const options = { cwd: root, env: { ...process.env, NO_COLOR: "1", FORCE_COLOR: "0" } }
    execFile(process.execPath, args, options, (error, out, err) => {
      resolve({ isDone: error === null, out, err })
    })
  })
const programs = write("live", [...pages, ...comments])

describe("a program in the documentation prints what the page says", () => {
  for (const { file, name, prints } of programs.filter(({ isLive }) => isLive)) {
    it(name, async () => {
      const { err, isDone, out } = await node("--conditions=@toolscope/source", file)
      assert.isTrue(isDone, err)
      if (prints !== undefined) assert.deepStrictEqual(out.trimEnd().split("\n"), prints)
    })
  }
})

describe("the programs in the documentation", () => {
  it("are found", () => {
    assert.isAbove(pages.length, 0)
    assert.isAbove(comments.length, 5)
  })
})

it("the commands in the README are those that continuous integration runs", () => {
  const readme = readFileSync(join(root, "README.md"), "utf8")
  const landing = readFileSync(join(root, ".ci/run"), "utf8")
  const commands = [...readme.matchAll(/^\$ ([^#\n]*)/gm)].flatMap(([, line]) => line!.trim().split(" && "))
  assert.isAbove(commands.length, 3)
  assert.deepStrictEqual(
    commands.filter((command) => !landing.includes(`step ${command}\n`)),
    []
  )
})
