/**
 * The file that `--journal` writes.
 */
import { assert, it } from "@effect/vitest"
import type { Journal } from "@toolscope/core"
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setImmediate as turn } from "node:timers/promises"
import { JournalFile } from "../src/internal/journal/journalFile.ts"

it("gets events without a flush, so a run that is killed leaves all but its last moment", async () => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-journal-"))
  const path = join(folder, "run.jsonl")
  const file = await JournalFile.open(path)
  assert.isFalse(existsSync(path), "a refused run leaves no file")
  const event = { type: "session.closed", seq: 0 } as unknown as Journal.Event
  try {
    file.write(event)
    for (let i = 0; i < 10_000 && !(existsSync(path) && readFileSync(path, "utf8") !== ""); i++) await turn()
    assert.strictEqual(readFileSync(path, "utf8"), `${JSON.stringify(event)}\n`)
  } finally {
    await file.close()
    rmSync(folder, { recursive: true })
  }
})
