/**
 * A program on SQLite, in real processes that are killed.
 */
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it } from "vitest"
import { scaled } from "../../../../scripts/vitest/effort.ts"

const code = `
  const r = Math.random().toFixed(6)
  const w = await Promise.race([tools.get({ id: "x", ms: 10 }), tools.get({ id: "y", ms: 12 })])
  await Promise.all([1, 2].map(async (i) => tools.pay({ id: await tools.get({ id: w + i + r, ms: i * 5 }) })))
  await atomic(async () => { await tools.hold({ id: "a" }); await tools.hold({ id: "b" }); await tools.fail() }).catch(() => {})
  return [w, r]`

const session = () => {
  const folder = mkdtempSync(join(tmpdir(), "code-"))
  return (killAt = 0) => {
    const args = [
      "--conditions=@toolscope/source",
      join(import.meta.dirname, "process.ts"),
      folder,
      code,
      String(killAt)
    ]
    const { signal, stderr, stdout } = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 60_000 })
    if (signal === "SIGKILL") return undefined
    expect(stdout, stderr).not.toBe("")
    return { ...JSON.parse(stdout), lines: readFileSync(join(folder, "world"), "utf8").trim().split("\n") }
  }
}

/** `KILLS=1000` tries every moment. */
const kills = Number(process.env["KILLS"] ?? scaled(6))

it("continues after kill -9 with the same winner and random number, and repeats no effect", () => {
  const { moments } = session()()
  const stride = Math.ceil(moments / kills) | 1
  for (let killAt = Math.ceil(stride / 2); killAt < moments; killAt += stride) {
    const run = session()
    run(killAt)
    const { error, lines, value } = run()
    expect(error, `killed at ${killAt}`).toBeUndefined()
    const [winner, random] = value
    const paid = [1, 2].map((i) => `pay ${winner}${i}${random}`)
    expect(lines.toSorted(), `killed at ${killAt}`).toEqual(["hold a", "hold b", ...paid, "undo a", "undo b"])
  }
})
