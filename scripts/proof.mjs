// `npm run proof [-- --only NAME …] [--from NAME=FILE …] [--quick]` runs every instrument that proves a guarantee, and writes the counts to
// docs/proof.md. Each instrument prints JSON. docs/proof.json keeps the last result of each, so that one can be run again alone. `--from` reads
// the earlier output of a run with `--json`, and `--at COMMIT` names its commit.
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import "./check-node.mjs"

const args = process.argv.slice(2)
const quick = args.includes("--quick")
const only = args.filter((arg, i) => args[i - 1] === "--only")
const at = args.includes("--at")
  ? args[args.indexOf("--at") + 1]
  : spawnSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).stdout.trim()
const files = new Map(args.filter((arg, i) => args[i - 1] === "--from").map((arg) => arg.split("=")))
const source = (file) => ["--conditions=@toolscope/source", `packages/testing/src/bin/${file}.ts`]

const instruments = {
  explorer: [...source("explore"), ...(quick ? ["--quick"] : []), "--json"],
  simulation: [...source("simulate"), "--seeds", quick ? "500" : "20000", "--json"],
  sweep: [...source("sweep"), "--json"],
  matrix: [...source("matrix"), "--json"],
  mutants: ["scripts/mutants.mjs", "--json"],
  controls: ["scripts/controls.mjs", "--json"]
}

const kept = existsSync("docs/proof.json") ? JSON.parse(readFileSync("docs/proof.json", "utf8")) : {}
let failed = 0
for (const [name, command] of Object.entries(instruments)) {
  if (only.length > 0 && !only.includes(name)) continue
  const file = files.get(name)
  if (file !== undefined) {
    kept[name] = { at, result: JSON.parse(readFileSync(file, "utf8")) }
    continue
  }
  if (files.size > 0 && only.length === 0) continue
  console.error(`proof: ${name} …`)
  const started = performance.now()
  const { status, stdout } = spawnSync(process.execPath, command, {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
    maxBuffer: 1e9
  })
  const seconds = Math.round((performance.now() - started) / 1000)
  console.error(`proof: ${name}: exit ${status} after ${seconds} s`)
  if (status !== 0) failed++
  try {
    kept[name] = { at, exit: status, seconds, result: JSON.parse(stdout) }
  } catch {
    console.error(`proof: ${name} printed no JSON:\n${stdout.slice(0, 2000)}`)
    failed++
  }
}
// leave out the events of a failed scenario, because its seed reproduces them
const { failures } = kept.simulation?.result ?? {}
if (failures !== undefined)
  kept.simulation.result.failures = failures.map(({ laws, seed, violations }) => ({
    seed,
    laws: laws ?? [...new Set(violations.map(({ law, name }) => `${law} ${name}`))]
  }))
// survivors.md already lists the mutants that matter
for (const list of ["results", "survivors"]) delete kept.mutants?.result[list]
delete kept.matrix?.result.byMoment
// controls.matrix.json holds these results
delete kept.controls?.result
writeFileSync("docs/proof.json", `${JSON.stringify(kept, null, 2)}\n`)

const count = (n) => (n < 1e9 ? n.toLocaleString("en") : n.toExponential(1))
const table = (head, rows) => [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n")

const sections = []
/** Names the commit of the figures. */
const ofCommit = ({ at }) => (at === undefined ? "" : ` (commit ${at})`)
if (kept.explorer) {
  const rows = kept.explorer.result
  sections.push(`## Explorer

The explorer visits every state that the decision core can reach: for all plans of a given size, with every order of results, timers and stops. _Everything_ adds simultaneous events, retries, timeouts, effects and their
undo. _Schedules_ are the orders of events that these states cover.

\`npm run explore\` (${Math.ceil(rows.reduce((sum, { seconds }) => sum + seconds, 0) / 60)} minutes of CPU time, shared by all cores; an interrupted run continues. \`npm run test:all\` explores a part of this, as \`--quick\` does)

${table(
  ["plans", "programs", "states", "transitions", "schedules", "violations", "commit"],
  rows.map((r) => [
    r.plans,
    count(r.programs),
    count(r.states),
    count(r.transitions),
    r.schedules.toExponential(1),
    r.violations.length,
    r.at ?? kept.explorer.at ?? ""
  ])
)}`)
}
const facts = (object) =>
  table(
    ["", ""],
    Object.entries(object)
      .filter(([, value]) => typeof value === "number" || typeof value === "string" || typeof value === "boolean")
      .map(([key, value]) => [key, typeof value === "number" ? count(value) : String(value)])
  )
if (kept.simulation) {
  sections.push(`## Simulation

Each seed is a random plan with hostile tools, and decides which fiber runs first. The laws check every run.

\`npm run simulate -- --seeds N\`${ofCommit(kept.simulation)}

${facts(kept.simulation.result)}${
    kept.simulation.result.questions === undefined
      ? ""
      : `

Fan-outs whose tools ask people. The people answer, deny, answer nonsense, or do not answer at all:

${facts(kept.simulation.result.questions)}`
  }${
    kept.simulation.result.planners === undefined
      ? ""
      : `

Sessions of planners that replace their plans, with budgets, permits, and fan-outs inside handlers:

${facts(kept.simulation.result.planners)}`
  }${
    failures === undefined || failures.length === 0
      ? ""
      : `

These scenarios break a law.

${table(
  ["seed", "laws"],
  kept.simulation.result.failures.map(({ laws, seed }) => [seed, laws.join(", ")])
)}`
  }`)
}
if (kept.sweep) {
  const { result } = kept.sweep
  const rows = Array.isArray(result) ? result : result.programs
  sections.push(`## Sweep

The sweep interrupts the owner of a fan-out at every step.

\`npm run sweep\`${ofCommit(kept.sweep)}

${
  Array.isArray(rows)
    ? table(
        Object.keys(rows[0]).filter((key) => typeof rows[0][key] !== "object"),
        rows.map((row) =>
          Object.values(row)
            .filter((v) => typeof v !== "object")
            .map(String)
        )
      )
    : facts(result)
}`)
}
if (kept.matrix) {
  const { animals, policies, total } = kept.matrix.result
  const rows = [
    ["runs", total.cells],
    ["effects", total.committed],
    ["effects that were undone", total.undone],
    ["effects that passed the gate after a stop", total.passedAfterStop],
    ["effects reported with the wrong status", total.falseCancelled + total.falseCommitted + total.falseCompensated],
    ["effects that no report lists", total.unsaid],
    ["runs that returned late or never", total.late + total.hung],
    ["violations", total.violations]
  ]
  sections.push(`## Matrix

The matrix runs ${animals} [hostile tools](zoo.md) under ${policies} policies, and stops each tool at every stage of its work. The tools record what they really did, and we compare that with the reports.

\`npm run matrix\`${ofCommit(kept.matrix)}

${table(
  ["", ""],
  rows.map(([name, n]) => [name, count(n)])
)}`)
}
sections.push(`## Crashes

These tests are part of \`npm run test:all\`.

${table(
  ["test", "what it does"],
  [
    ["[replay](../packages/core/test/replay.test.ts)", "compares the state replayed from the log with the live state"],
    [
      "[crash](../packages/core/test/crash.test.ts)",
      "cuts the log of a program at every tick, and runs the program again"
    ],
    [
      "[programs](../packages/core/test/proof/programs.test.ts)",
      "runs 1,500 random programs with child runs, sessions, budgets and questions through crashes and handovers, and checks the laws after each process"
    ],
    [
      "[commits](../packages/core/test/proof/commits.test.ts)",
      "kills 100 random plans after every tick, and again during recovery; their tools vary in contract, commits, probes, undos, timeouts and retries"
    ],
    [
      "[parts](../packages/core/test/proof/parts.test.ts)",
      "kills 40 random programs after every tick; they use parallel branches, parts, pauses and nested programs"
    ],
    [
      "[branches](../packages/core/test/proof/branches.test.ts)",
      "kills 300 random programs and 300 random handlers up to three times; they fork, compute, and use streams and semaphores"
    ],
    [
      "[kill](../packages/durable/test/proof/kill.test.ts)",
      "kills a process with SIGKILL at every write to its SQLite or PostgreSQL log, and checks the laws"
    ]
  ]
)}`)
if (kept.mutants) {
  const { every, killed, mutants, score } = kept.mutants.result
  sections.push(`## Mutants of the decision core

A mutant is one changed expression. It is killed if the explorer or a test fails. [survivors.md](../packages/testing/mutants/survivors.md) explains every mutant that was not killed.
These figures do not cover the gate and undo: \`npm run mutants -- --gate\` adds them, and takes hours. The negative controls below plant faults in the gate and in undo.

${every === 1 ? "`npm run mutants`" : `A sample of 1 in every ${every} mutants: \`npm run mutants -- --every ${every}\``}${ofCommit(kept.mutants)}

${table(["mutants", "killed", "score"], [[count(mutants), count(killed), `${score.toFixed(1)} %`]])}${score < 95 ? "\n\nThat is below our target of 95 %, so the command exits with 1." : ""}`)
}
if (kept.controls) {
  sections.push(`## Negative controls

Each row breaks the engine in one place. The columns say which tests notice. [controls.matrix.json](../packages/testing/mutants/controls.matrix.json) names the checks that failed.

\`npm run controls\`${ofCommit(kept.controls)}

${readFileSync("packages/testing/mutants/controls.md", "utf8").replace(/^[^|]*/, "")}`)
}

writeFileSync(
  "docs/proof.md",
  `# Proof

\`npm run proof\` measures how thoroughly Toolscope is tested, and writes this page. Each section names the command that counted its numbers. The [laws](laws.md) are what is checked. You can use
the same tools [for your own service](testing.md).

${sections.join("\n\n")}
`
)
process.exit(failed === 0 ? 0 : 1)
