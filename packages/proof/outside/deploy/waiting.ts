/**
 * `npm run outside waiting -- FOLDER`: rolls forward, back and forward again on PostgreSQL while jobs wait. FOLDER is a built clone
 * of 0.12. Fails unless that release continues or refuses each job as UPGRADING.md says, and the ledger has exactly the expected writes.
 */
import { execFile } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { freePort } from "../../../cluster/test/chaos/proxy.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { root } from "../../../integration/test/install/packages.ts"

const [old] = process.argv.slice(2)
if (old === undefined) {
  console.error("name a clone of release 0.12, after `npm ci`: npm run outside waiting -- FOLDER")
  process.exit(2)
}

const phases = [
  ["0.12", old],
  ["this checkout", root],
  ["0.12 again", old],
  ["this checkout again", root]
] as const

/** The steps of each phase, each as `ACTION` or `ACTION:PATTERN OF ITS END`, and then the job's lines in the ledger. */
type Story = readonly [old: string, now: string, oldAgain: string, nowAgain: string, writes: string]

const [asks, isRefused] = ["run:Suspended", "run:NewerSchema|newer"]

/** The runner's jobs belong to a `Program`, and the others run under `Session.resumable`. */
const stories: Readonly<Record<string, Story>> = {
  "job-approval-1": [asks, "approve, run", "run", "run", "book pay"],
  "job-approval-2": ["", asks, "approve, run", "run", "book pay"],
  "job-approval-3": [asks, `${asks}, approve`, "run", "run", "book pay"],
  "job-approval-4": [
    asks,
    "stop, run:Stopped",
    "approve:Withdrawn, run:Stopped|interrupted",
    "run:Stopped",
    "book release"
  ],
  "job-timeout-1": ["", asks, isRefused, "sleep, approve:Withdrawn, run", "apologize"],
  "job-timeout-2": [asks, asks, "approve, run", "run", "pay"],
  "job-date-1": ["", `${asks}, approve`, isRefused, "run", "pay refuse"],
  "job-patch-1": ["", `${asks}, approve`, isRefused, "run", "pay insure"],
  "job-patch-2": [asks, asks, "approve, run", "run", "pay ship"],
  "job-outage-1": ["", "run:.", isRefused, "run", "503 ship"],
  "runner-approval-1": [asks, "approve, await", "run", "run", "book pay"],
  "runner-approval-2": ["", asks, "approve, run", "run", "book pay"],
  "runner-approval-3": ["", asks, "approve", "await", "book pay"],
  "runner-approval-4": [asks, "stop, await", "approve:Withdrawn, run:Stopped", "run:Stopped", "book release"],
  "runner-timeout-1": ["", asks, "", "await", "apologize"],
  "runner-date-1": ["", asks, isRefused, "approve, await", "pay refuse"],
  "runner-doubt-1": ["", asks, isRefused, "close, await", "charge ship"]
}

await using postgres = await startPostgres()
const database = postgres.newDatabase()
const ledger = join(postgres.folder, "ledger")
writeFileSync(ledger, "")
const app = readFileSync(join(import.meta.dirname, "waitingApp.ts"), "utf8")

const runIn = async (cwd: string, steps: ReadonlyArray<string>): Promise<ReadonlyArray<string>> => {
  const flags = ["--input-type=module-typescript", "-", database, ledger, String(await freePort()), ...steps]
  const running = promisify(execFile)(process.execPath, flags, { cwd })
  running.child.stdin?.end(app)
  return JSON.parse((await running).stdout.trim().split("\n").at(-1) ?? "")
}

const faults: Array<string> = []
for (const [phase, [name, folder]] of phases.entries()) {
  const steps = Object.entries(stories).flatMap(([id, story]) =>
    (story[phase]?.match(/[^, ]+/g) ?? []).map((text) => {
      const [action, pattern = "^ok$"] = text.split(":")
      return { step: `${action} ${id}`, pattern }
    })
  )
  const ends = await runIn(
    folder,
    steps.map(({ step }) => step)
  )
  for (const [i, { pattern, step }] of steps.entries())
    if (!new RegExp(pattern).test(ends[i] ?? "")) faults.push(`${name}: ${step} gave "${ends[i]}", not ${pattern}`)
}

const lines = readFileSync(ledger, "utf8").split("\n")
for (const [id, [, , , , expected]] of Object.entries(stories)) {
  const writes = lines.flatMap((line) => (line.startsWith(`${id} `) ? line.slice(id.length + 1) : [])).join(" ")
  if (writes !== expected) faults.push(`the ledger has "${writes}" for ${id}, not "${expected}"`)
}
for (const fault of faults) console.log(`FAIL ${fault}`)
console.log(`${Object.keys(stories).length} jobs, ${faults.length} faults`)
process.exitCode = faults.length === 0 ? 0 : 1
