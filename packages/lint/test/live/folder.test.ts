/**
 * Audits realistic folders, with installed packages, build output, and broken, binary and minified files.
 */
import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { Audit } from "../../src/index.ts"

const bad = "export const first = (a) => Promise.race([a.search(), sleep(1000)])\n"
const files = {
  "src/a.ts": bad,
  "src/view.jsx": `const view = <p>text</p>\n${bad}`,
  "src/typed.mts": `const n = <number>value\n${bad}`,
  "src/types.d.ts": bad,
  "src/broken.js": "const = Promise.all\n",
  "src/minified.js": `${bad.trim()};${"a();".repeat(3_000)}`,
  "src/binary.js": `\0${bad}`,
  ".large/generated.ts": `${bad}${"// a line\n".repeat(300_000)}`,
  ".large/fits.ts": `${bad}${"// a line\n".repeat(299_000)}`,
  ".large/minified.js": `${bad.trim()};${"a();".repeat(800_000)}`,
  ".large/binary.js": `\0${"\n".repeat(3_000_000)}`,
  "src/text.md": bad,
  "dist/a.js": bad,
  ".cache/a.js": bad,
  "node_modules/peer/dist/index.js": bad
}

let root: string
beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), "toolscope-audit-"))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  symlinkSync(join(root, "src"), join(root, "src/loop"))
  symlinkSync(join(root, "src/a.ts"), join(root, "src/link.ts"))
})
afterAll(() => {
  rmSync(root, { recursive: true, force: true })
})

const filesOf = ({ findings }: Audit.Result) => findings.map(({ file }) => file)

describe("the audit of a folder", () => {
  it("reads each source file once, and lists those that it cannot parse", async () => {
    const result = await Audit.folder(root)
    assert.deepStrictEqual(filesOf(result), ["src/a.ts", "src/typed.mts", "src/view.jsx"])
    assert.deepStrictEqual(
      result.summary.unread.map(({ file }) => file),
      ["src/broken.js"]
    )
  })

  it("lists a source file above 3 MB as unread, and skips a minified or binary one of any size", async () => {
    const result = await Audit.folder(join(root, ".large"))
    assert.deepStrictEqual(filesOf(result), ["fits.ts"])
    assert.deepStrictEqual(result.summary.unread, [
      { file: "generated.ts", reason: "larger than 3 MB: audit its sources, or pass its text to Audit.text" }
    ])
  })

  it("reads the build output of an installed package", async () => {
    assert.deepStrictEqual(filesOf(await Audit.folder(join(root, "node_modules/peer"))), ["dist/index.js"])
  })

  it("accepts a single file, and names it as its caller did", async () => {
    const file = join(root, "src/a.ts")
    assert.deepStrictEqual(filesOf(await Audit.folder(file)), [file])
  })

  it("tells how far it is", async () => {
    const seen: Array<readonly [number, number]> = []
    await Audit.folder(join(root, "src"), { onProgress: (done, all) => void seen.push([done, all]) })
    assert.deepStrictEqual(seen.at(-1), [seen.length, seen.length])
  })
})
