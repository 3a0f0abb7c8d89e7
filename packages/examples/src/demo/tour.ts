/**
 * The demo without flags: the model's policy, the lost payment, the tree of a fan-out that `toolscope run` has run meanwhile, and the report of a race.
 */
import type { Journal, Report } from "@toolscope/core"
import { execFile } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { promisify } from "node:util"
import { Live, paintFor } from "toolscope/internal/shared/tree"
import { accountOf } from "./account.ts"
import { aboutPlan, aboutRace, furtherDemos } from "./captions.ts"
import { showLostPayment } from "./payment.ts"
import { findRace } from "./race.ts"
import { showResearch } from "./research.ts"

const drawRun = async (args: ReadonlyArray<string>): Promise<string> => {
  const folder = mkdtempSync(join(tmpdir(), "toolscope-demo-"))
  const journal = join(folder, "journal.ndjson")
  try {
    const command = [...process.execArgv, "packages/cli/src/bin.ts", ...args, "--json", "--quiet", "--journal", journal]
    const { stdout } = await promisify(execFile)(process.execPath, command)
    const tree = new Live(paintFor(process.stdout))
    for (const line of readFileSync(journal, "utf8").trimEnd().split("\n")) tree.note(JSON.parse(line) as Journal.Event)
    const lines = tree.picture(98, Infinity).map((line) => `  ${line}`)
    return `${lines.join("\n")}\n\n${accountOf(JSON.parse(stdout) as Report.Json)}`
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export const showTour = async (args: ReadonlyArray<string>): Promise<void> => {
  await showResearch()
  const [payments, run] = await Promise.all([showLostPayment(), drawRun(args)])
  if (payments !== 1) throw new Error("The bank should have counted exactly one payment")
  console.log(`\n${aboutPlan}\n\n${run}\n${furtherDemos}`)
  console.log(`\n${aboutRace}\n\n${(await findRace()).replaceAll(/^/gm, "  ")}`)
}
