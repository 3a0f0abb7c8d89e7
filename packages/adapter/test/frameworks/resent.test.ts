/**
 * A queue or a browser delivers one approval twice, and the second copy reaches another process with the same log.
 */
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, it, onTestFinished } from "vitest"

const resolver = new URL("../../../eval/peers/resolve.ts", import.meta.url)
const hook = `data:text/javascript,import { resolveFrameworks } from "${resolver.href}"; resolveFrameworks()`

const deliver = (folder: string): Record<string, { mails: number; read: string }> => {
  const args = ["--conditions=@toolscope/source", "--import", hook, join(import.meta.dirname, "resent.mjs"), folder]
  return JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8", timeout: 110_000 }))
}

it("an approval that is sent again to another process runs once, in every adapter", () => {
  const folder = mkdtempSync(join(tmpdir(), "resent-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [first, second] = [deliver(folder), deliver(folder)]
  for (const name of ["aiSdk", "openAi", "langGraph", "adk", "turns"]) {
    assert.deepStrictEqual([first[name]!.mails, second[name]!.mails], [1, 0], name)
    assert.include(first[name]!.read, "sent 1", name)
    assert.match(second[name]!.read, /already (happened|succeeded)/, name)
  }
})
