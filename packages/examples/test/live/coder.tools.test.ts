/**
 * The file tools of the example coding agent, on real files.
 */
import { afterAll, assert, it } from "@effect/vitest"
import { Fanout } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { toolsIn } from "../../src/coder/tools.ts"

const root = mkdtempSync(join(tmpdir(), "coder-tools-"))
const folder = join(root, "shop")
mkdirSync(folder)
afterAll(() => rmSync(root, { recursive: true }))

type Tools = Effect.Success<ReturnType<typeof toolsIn>>

/** Returns the call's value, or the text of its failure. */
const use = (call: (tools: Tools) => Effect.Effect<unknown, unknown>): Promise<string> =>
  Effect.runPromise(Effect.scoped(Effect.flatMap(toolsIn(folder), call))).then(String, String)

const create = (path: string, text: string): Promise<string> => use(([, tool]) => Fanout.call(tool, { path, text }))

const edit = async (before: Buffer, find: string, put: string): Promise<{ result: string; after: Buffer }> => {
  writeFileSync(join(folder, "a.txt"), before)
  const result = await use(([, , tool]) => Fanout.call(tool, { path: "a.txt", find, put }))
  return { result, after: readFileSync(join(folder, "a.txt")) }
}

it.each(["\n", "\r\n", "\r"])(
  "an edit keeps the line end %j and a byte order mark, and names its line",
  async (end) => {
    const file = (...lines: Array<string>): Buffer => Buffer.from(`\uFEFF${lines.join(end)}`)
    assert.deepStrictEqual(await edit(file("Café", "a", "b", ""), "a\nb", "a\n$&\nc"), {
      result: "Edited a.txt at line 2",
      after: file("Café", "a", "$&", "c", "")
    })
  }
)

it("an edit of a file with mixed line ends changes none of them", async () => {
  const { after } = await edit(Buffer.from("a\r\nb\nc\r\n"), "b\nc", "B\nC")
  assert.strictEqual(after.toString(), "a\r\nB\nC\r\n")
})

it.each([
  ["Latin-1", Buffer.from("Café 1", "latin1")],
  ["UTF-16", Buffer.from("rate 1", "utf16le")]
])("an edit refuses a file in %s", async (_, before) => {
  const { after, result } = await edit(before, "1", "2")
  assert.include(result, "a.txt is not UTF-8 text")
  assert.deepStrictEqual(after, before)
})

it("the model can create a file in a new folder, but not replace one", async () => {
  assert.strictEqual(await create("src/new.js", "first"), "Created src/new.js")
  assert.include(await create("src/new.js", "second"), "src/new.js exists")
  assert.strictEqual(readFileSync(join(folder, "src/new.js"), "utf8"), "first")
})

it("no file is created outside the project, also through a link", async () => {
  symlinkSync(root, join(folder, "up"))
  for (const path of ["../out/a", "up/out/a"]) assert.include(await create(path, ""), "no file inside the project")
  assert.isFalse(existsSync(join(root, "out")))
})
