/**
 * A replay judges the plans of a program again. `golden/0e67a7d4/documents.sql` is this program, as that release left it.
 */
import { assert, it } from "@effect/vitest"
import { contract, openLog, runSession, type SessionContext, tool } from "@toolscope/promise"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

const hurried = { call: "look", timeout: "300 ms" }
const nested = (levels: number): object => (levels === 0 ? { call: "look" } : { settled: nested(levels - 1) })

const tools = [
  tool({ name: "look", contract: contract.readOnly, execute: () => 1 }),
  tool({
    name: "confirm",
    contract: contract.irreversible,
    approval: "always",
    execute: async (_, { fanout }) => (await fanout(hurried)).status
  })
]

const program = async ({ run }: SessionContext) => [
  (await run(hurried)).status,
  (await run({ $schema: "plan.json", toolscope: 1, plan: { call: "look" } })).status,
  (await run(nested(2_510))).status,
  (await run({ call: "confirm" })).value
]

const finish = async (path: string) => {
  await using log = await openLog(path)
  return await runSession(program, { id: "golden", log, tools, onQuestion: ({ id }, { answer }) => answer(id, true) })
}

it("a program judges its plans by the rules under which its session began", { timeout: 30_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-"))
  try {
    const old = new DatabaseSync(join(folder, "old.db"))
    old.exec(readFileSync(new URL("../golden/0e67a7d4/documents.sql", import.meta.url), "utf8"))
    old.close()
    assert.deepStrictEqual(await finish(join(folder, "old.db")), ["refused", "refused", "succeeded", "refused"])
    for (const _ of ["first run", "replay"])
      assert.deepStrictEqual(await finish(join(folder, "new.db")), ["succeeded", "succeeded", "refused", "succeeded"])
  } finally {
    rmSync(folder, { recursive: true })
  }
})
