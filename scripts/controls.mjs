// `npm run controls [-- --json] [--only TEXT] [--jobs N] [--resume] [--first]` checks that our tests would notice a broken engine.
//
// Plants each fault of packages/testing/mutants/controls.json in a copy of the repository, one at a time, and runs every instrument. Writes the
// matrix to packages/testing/mutants/controls.md and controls.matrix.json. Exits with 1 if no instrument catches a fault, and with 2 if an
// instrument rejects the unchanged engine. `--resume` continues an interrupted run; a result stays valid while the file of its fault is
// unchanged. `--first` moves on as soon as one instrument has caught the fault, which is much faster, and writes no matrix.
import { spawn } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"
import { makeCopy, root } from "../packages/testing/mutants/copy.mjs"
import { fingerprint, openRecord } from "../packages/testing/mutants/record.mjs"

const args = process.argv.slice(2)
const option = (name) => (args.includes(name) ? args[args.indexOf(name) + 1] : undefined)
const only = option("--only")
const isQuick = args.includes("--first")
const jobs = Number(option("--jobs") ?? Math.min(2, availableParallelism()))

const tell = (text) => process.stderr.write(`${text}\n`)

const source = (file, ...more) => ["--conditions=@toolscope/source", file, ...more]
const vitest = (...more) => [
  "node_modules/vitest/vitest.mjs",
  "run",
  "--config",
  "vitest.workspace.ts",
  "--bail",
  "1",
  ...more
]

/** Each instrument is a program that exits with 0 if it finds no fault. */
const instruments = [
  ["explorer", source("packages/testing/src/bin/kill.ts", "--limit", "60")],
  ["decision tests", vitest("--project", "core", "test/decision")],
  ["core tests", vitest("--project", "core", "--project", "core:*", "--exclude", "test/decision/**")],
  ["log tests", vitest("--project", "durable")],
  ["laws over the zoo", vitest("--project", "testing", "--project", "testing:*", "laws", "zoo")],
  ["simulation", source("packages/testing/src/bin/simulate.ts", "--seeds", "300")],
  ["sweep", vitest("--project", "testing", "--project", "testing:proof", "test/sweep", "sweep.fanout")]
]

/** Longer than any instrument needs. A run that exceeds it has caught the fault, because the fault made it hang. */
const patience = 900_000

const passes = (cwd, command) =>
  new Promise((resolve) => {
    const child = spawn(process.execPath, command, { cwd, stdio: "ignore", detached: process.platform !== "win32" })
    const timer = setTimeout(() => {
      // an instrument may have child processes
      if (process.platform === "win32") child.kill("SIGKILL")
      else process.kill(-child.pid, "SIGKILL")
    }, patience)
    child.on("close", (code) => {
      clearTimeout(timer)
      resolve(code === 0)
    })
  })

const examine = async (cwd) => {
  const out = {}
  for (const [name, command] of instruments) out[name] = await passes(cwd, command)
  return out
}

/** Finds an instrument that catches the fault. Fast ones run first. */
const examineQuickly = async (cwd) => {
  const out = Object.fromEntries(instruments.map(([name]) => [name, true]))
  const quickFirst = [
    "decision tests",
    "simulation",
    "sweep",
    "laws over the zoo",
    "core tests",
    "log tests",
    "explorer"
  ]
  for (const name of quickFirst) {
    out[name] = await passes(cwd, new Map(instruments).get(name))
    if (!out[name]) return out
  }
  return out
}

const main = async () => {
  const all = JSON.parse(readFileSync(join(root, "packages/testing/mutants/controls.json"), "utf8"))
  const faults = only === undefined ? all : all.filter(({ fault }) => fault.includes(only))
  const copies = Array.from({ length: jobs }, () => makeCopy("controls"))
  try {
    const at = (file) => readFileSync(join(copies[0].path, file), "utf8")
    const stale = faults.filter(({ file, find }) => at(file).split(find).length !== 2)
    if (stale.length > 0) {
      tell(`These faults do not match the current source exactly once: ${stale.map(({ fault }) => fault).join("; ")}`)
      return 2
    }
    tell(`${faults.length} faults, ${instruments.length} instruments; first the engine without a fault …`)
    const sound = await examine(copies[0].path)
    const broken = instruments.map(([name]) => name).filter((name) => !sound[name])
    if (broken.length > 0) {
      tell(`These instruments reject the engine without a fault: ${broken.join(", ")}. Fix that first.`)
      return 2
    }
    const record = openRecord(isQuick ? "controls-first" : "controls", args.includes("--resume"))
    let next = 0
    const rows = []
    const work = async ({ path }) => {
      while (next < faults.length) {
        const index = next++
        const { fault, file, find, replace } = faults[index]
        const key = [fingerprint(file), find, replace].join(" ")
        let passed = record.get(key)
        if (passed === undefined) {
          const original = readFileSync(join(path, file), "utf8")
          const broken = original.replace(find, () => replace)
          writeFileSync(join(path, file), broken)
          passed = await (isQuick ? examineQuickly : examine)(path)
          writeFileSync(join(path, file), original)
          record.set(key, passed)
        }
        const caught = instruments.map(([name]) => name).filter((name) => !passed[name])
        rows[index] = { fault, file, caught }
        tell(`${fault}: ${caught.join(", ") || "CAUGHT BY NONE"}`)
      }
    }
    await Promise.all(copies.map(work))
    return report(rows)
  } finally {
    for (const copy of copies) copy.remove()
  }
}

const report = (rows) => {
  const names = instruments.map(([name]) => name)
  const head = ["fault", ...names]
  const body = rows.map(({ caught, fault }) => [fault, ...names.map((name) => (caught.includes(name) ? "caught" : ""))])
  const sums = [
    "**caught**",
    ...names.map((name) => `${rows.filter(({ caught }) => caught.includes(name)).length} of ${rows.length}`)
  ]
  const line = (cells) => `| ${cells.join(" | ")} |`
  const table = [line(head), line(head.map(() => "---")), ...[...body, sums].map(line)].join("\n")
  if (only === undefined && !isQuick) {
    const intro =
      "Written by `npm run controls`. Each fault is one broken line of the engine. Every instrument runs against each fault alone."
    writeFileSync(join(root, "packages/testing/mutants/controls.md"), `# Negative controls\n\n${intro}\n\n${table}\n`)
    const data = { instruments: names, faults: rows }
    writeFileSync(join(root, "packages/testing/mutants/controls.matrix.json"), `${JSON.stringify(data, null, 2)}\n`)
  }
  console.log(args.includes("--json") ? JSON.stringify({ instruments: names, faults: rows }, null, 2) : table)
  return rows.every(({ caught }) => caught.length > 0) ? 0 : 1
}

process.exitCode = await main()
