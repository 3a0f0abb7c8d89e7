import { Laws } from "@toolscope/testing"
import { assert, describe, it } from "vitest"
import { execFile } from "node:child_process"
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { startPostgres } from "../postgres.ts"

const trip = fileURLToPath(new URL("../fixtures/trip.ts", import.meta.url))
const crowd = fileURLToPath(new URL("../fixtures/crowd.ts", import.meta.url))

interface Outcome {
  readonly _tag: string
}
interface Ended {
  readonly outcomes: { readonly [call: string]: Outcome["_tag"] }
  readonly ledger: ReadonlyArray<string>
  readonly wasKilled: boolean
}

const run = (script: string, ...args: ReadonlyArray<string>) =>
  new Promise<{ readonly signal: string | undefined; readonly output: string; readonly errors: string }>((resolve) => {
    execFile(process.execPath, ["--conditions=@toolscope/source", script, ...args], (error, output, errors) => {
      resolve({ signal: error?.signal ?? undefined, output, errors })
    })
  })

/** Kills the process at one boundary of its log, and runs the same program again in another process. */
const killAt = async (boundary: string, databaseIn: (folder: string) => string): Promise<Ended> => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-kill-"))
  try {
    const [database, ledger] = [databaseIn(folder), join(folder, "ledger")]
    const first = await run(trip, database, ledger, boundary)
    const wasKilled = first.signal === "SIGKILL"
    const { errors, output } = wasKilled ? await run(trip, database, ledger) : first
    assert.notStrictEqual(output, "", `killed at ${boundary}: ${errors}`)
    const { booked, found, journal, paid } = JSON.parse(output)
    // the tolerance is so large that a busy machine cannot break a law about time
    assert.deepStrictEqual(Laws.check(journal, { tolerance: 60_000 }).map(Laws.show), [], `killed at ${boundary}`)
    const outcomes = { ...found, ...booked, paid } as { readonly [call: string]: Outcome }
    return {
      outcomes: Object.fromEntries(Object.entries(outcomes).map(([call, { _tag }]) => [call, _tag])),
      ledger: existsSync(ledger) ? readFileSync(ledger, "utf8").trim().split("\n") : [],
      wasKilled
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const check = (boundary: string, { ledger, outcomes }: Ended) => {
  const times = (line: string) => ledger.filter((one) => one.startsWith(line)).length
  const at = `killed at ${boundary}: ${JSON.stringify(outcomes)}, ledger ${JSON.stringify(ledger)}`
  assert.strictEqual(outcomes["north"], "Succeeded", at)
  assert.strictEqual(outcomes["south"], "Succeeded", at)
  // neither may be repeated. Nobody can know whether the mail left; the room can be given back
  assert.isAtMost(times("mail"), 1, at)
  assert.include(times("mail") === 1 ? ["Succeeded", "Unknown"] : ["Unknown"], outcomes["mail"], at)
  assert.isAtMost(times("book"), 1, at)
  assert.strictEqual(outcomes["room"], times("undo") === 0 ? "Succeeded" : "Failed", at)
  // a payment in doubt is repeated under its key: the bank takes it once
  assert.strictEqual(outcomes["paid"], "Succeeded", at)
  assert.isAtLeast(times("pay"), 1, at)
  assert.strictEqual(new Set(ledger.filter((line) => line.startsWith("pay"))).size, 1, at)
}

/** Kills the program at one boundary after the other, until it has ended before the next. */
const killAtEach = async (databaseIn: (folder: string) => string) => {
  let count = 0
  for (let isOver = false; !isOver;) {
    const boundaries = [`${++count}-`, `${count}+`]
    const ends = await Promise.all(boundaries.map((boundary) => killAt(boundary, databaseIn)))
    ends.forEach((end, i) => {
      check(boundaries[i]!, end)
    })
    isOver = ends.every(({ wasKilled }) => !wasKilled)
  }
  assert.isAbove(count, 10)
}

describe("a program killed with SIGKILL at any boundary of its log", () => {
  const title = "repeats no effect, loses no outcome, reports no false status and breaks no law when it runs again"

  it(`${title}, on SQLite`, () => killAtEach((folder) => join(folder, "log.db")))

  it(`${title}, on PostgreSQL`, async () => {
    await using server = await startPostgres()
    await killAtEach(() => server.newDatabase())
  })
})

describe("sessions killed with SIGKILL at a transaction that they share in SQLite", () => {
  it.for(["1-", "1+", "2-", "2+", "3-", "3+"])(
    "repeat no effect and report no false status (%s)",
    async (boundary, { onTestFinished }) => {
      const folder = mkdtempSync(join(tmpdir(), "toolscope-kill-"))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      const [database, ledger] = [join(folder, "log.db"), join(folder, "ledger")]
      assert.strictEqual((await run(crowd, database, ledger, boundary)).signal, "SIGKILL")
      const { errors, output } = await run(crowd, database, ledger)
      assert.notStrictEqual(output, "", errors)
      const outcomes = Object.entries<string>(JSON.parse(output))
      const sent = readFileSync(ledger, "utf8").trim().split("\n")
      assert.lengthOf(outcomes, 8)
      assert.deepStrictEqual(sent, [...new Set(sent)])
      for (const [mail, outcome] of outcomes)
        assert.include(sent.includes(mail) ? ["Succeeded", "Unknown"] : ["Unknown"], outcome, mail)
      // a crash leaves at most the current call of each session in doubt
      assert.isAtLeast(outcomes.filter(([, outcome]) => outcome === "Succeeded").length, 4)
    }
  )
})
