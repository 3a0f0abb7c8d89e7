/**
 * `golden/0.12.0/failedRunInScope.sql` is this program, as that release left it at the approval. It reads a failed report
 * inside an atomic scope, and writes through the imported `runCall`.
 */
import { assert, it } from "@effect/vitest"
import {
  answer,
  call,
  contract,
  openLog,
  Refusal,
  runCall,
  runSession,
  type SessionContext,
  tool
} from "@toolscope/promise"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

const booking = (name: string, execute: () => unknown) =>
  tool({ name, contract: { effect: "additive" }, execute, compensate: () => {} })
const hotel = booking("hotel", () => Promise.reject(new Refusal("sold out")))
const hostel = booking("hostel", () => "bed 4")
const note = tool({ name: "note", contract: contract.idempotent, execute: () => "noted" })
const confirm = tool({ name: "confirm", contract: contract.request(), approval: "always", execute: () => "confirmed" })
const tools = [hotel, hostel, confirm]

const program = async ({ atomic, run }: SessionContext) => [
  await atomic(async () => (await run(call(hotel))).value ?? (await run(call(hostel))).value),
  await runCall(note),
  (await run(call(confirm))).value
]

it("a job of 0.12 continues under its own rules, and a new one rejects", async () => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-"))
  try {
    const old = new DatabaseSync(join(folder, "old.db"))
    old.exec(readFileSync(new URL("../golden/0.12.0/failedRunInScope.sql", import.meta.url), "utf8"))
    old.close()
    await using log = await openLog(join(folder, "old.db"))
    const start = (id: string) => runSession(program, { id, log, tools }).catch((error: unknown): any => error)
    for (const { id } of (await start("trip")).questions) await answer(log, "trip", id, true)
    assert.deepStrictEqual(await start("trip"), ["bed 4", "noted", "confirmed"])
    assert.include((await start("new")).message, "sold out")
  } finally {
    rmSync(folder, { recursive: true })
  }
})
