/**
 * The files that a failed chaos run leaves.
 */
import { assert, expect, it, vi } from "@effect/vitest"
import { mkdtempSync, readdirSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { keepIfFailed } from "./chaos/evidence.ts"

it.each([
  ["finds a problem", () => Promise.resolve(["paid twice"])],
  ["throws", () => Promise.reject(new Error("paid twice"))]
])("keeps the seed and the ledger only of a run that %s, and says where", async (_, fail) => {
  using errors = vi.spyOn(console, "error").mockImplementation(() => {})
  const parent = mkdtempSync(join(tmpdir(), "toolscope-evidence-"))
  const run = { name: "test", options: { seed: 7 }, ledger: new Map([["7", ["act", "act"]]]) }
  const judge = (play: () => Promise<Array<string>>) => keepIfFailed(run, play, (problems) => problems, parent)
  await judge(() => Promise.resolve([]))
  assert.isEmpty(readdirSync(parent))

  assert.include(await judge(fail).then(String, String), "paid twice")
  const folder = String(errors.mock.calls[0]![0]).split(" are in ")[1]!
  const read = (file: string): unknown => JSON.parse(readFileSync(join(folder, file), "utf8"))
  expect(read("run.json")).toEqual({ seed: 7, problems: [expect.stringContaining("paid twice")] })
  assert.deepStrictEqual(read("ledger.json"), { 7: ["act", "act"] })
})
