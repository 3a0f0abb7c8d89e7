import { Laws } from "@toolscope/testing"
import { assert, describe, it } from "vitest"
import { execFile } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

const trip = fileURLToPath(new URL("../fixtures/atomicTrip.ts", import.meta.url))

const run = (...args: ReadonlyArray<string>) =>
  new Promise<{ readonly wasKilled: boolean; readonly output: string; readonly errors: string }>((resolve) => {
    execFile(process.execPath, ["--conditions=@toolscope/source", trip, ...args], (error, output, errors) => {
      resolve({ wasKilled: error?.signal === "SIGKILL", output, errors })
    })
  })

/** Kills the process at one boundary of its log, and runs the program again. Returns whether it got that far. */
const killAt = async (place: string, boundary: string): Promise<boolean> => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-kill-"))
  try {
    const files = [join(folder, "log.db"), join(folder, "ledger")] as const
    const first = await run(place, ...files, boundary)
    const { errors, output } = first.wasKilled ? await run(place, ...files) : first
    assert.notStrictEqual(output, "", `killed at ${boundary}: ${errors}`)
    const { end, journal } = JSON.parse(output)
    const ledger = readFileSync(files[1], "utf8").trim().split("\n")
    const at = `killed at ${boundary}: ${ledger.join(", ")}`
    assert.strictEqual(end, "0 remain", at)
    for (const what of ["flight", "hotel"]) {
      assert.isAtMost(ledger.filter((line) => line === `book ${what}`).length, 1, at)
      assert.notStrictEqual(
        ledger.findLast((line) => line.endsWith(what)),
        `book ${what}`,
        at
      )
    }
    if (!first.wasKilled) assert.deepStrictEqual(ledger, ["book flight", "book hotel", "cancel hotel", "cancel flight"])
    // the tolerance is so large that a busy machine cannot break a law about time
    assert.deepStrictEqual(Laws.check(journal, { tolerance: 60_000 }).map(Laws.show), [], at)
    return first.wasKilled
  } finally {
    rmSync(folder, { recursive: true })
  }
}

describe("flight, hotel and a sold-out car in an atomic scope, killed with SIGKILL at any write to SQLite", () => {
  it.each(["program", "handler"])("leave nothing booked, and book nothing twice, in a %s", async (place) => {
    let count = 0
    for (let isOver = false; !isOver;) {
      const kills = await Promise.all([`${++count}-`, `${count}+`].map((boundary) => killAt(place, boundary)))
      isOver = !kills.includes(true)
    }
    assert.isAbove(count, 8)
  })
})
