// `npm run proof [-- --only NAME …] [--from NAME=FILE …] [--quick] [--force]` runs every instrument that proves a guarantee, and writes the counts to
// packages/proof/README.md. Each instrument prints JSON. packages/proof/results.json keeps the last result of each, so that one can be run again alone. `--from` reads
// the earlier output of a run with `--json`, and `--at COMMIT` names its commit. Without `--force`, the mutants are skipped while
// their stored fingerprint holds.
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { format, resolveConfig } from "prettier"
import { fingerprintOfMutants } from "./mutants/inputs.mjs"
import "../../scripts/check-node.mjs"

const args = process.argv.slice(2)
const quick = args.includes("--quick")
const only = args.filter((arg, i) => args[i - 1] === "--only")
const at = args.includes("--at")
  ? args[args.indexOf("--at") + 1]
  : spawnSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8" }).stdout.trim()
const files = new Map(args.filter((arg, i) => args[i - 1] === "--from").map((arg) => arg.split("=")))
const source = (file) => ["--conditions=@toolscope/source", `packages/proof/src/bin/${file}.ts`]

const instruments = {
  explorer: [...source("explore"), ...(quick ? ["--quick"] : []), "--json"],
  simulation: [...source("simulate"), "--seeds", quick ? "500" : "20000", "--json"],
  sweep: [...source("sweep"), "--json"],
  matrix: [...source("matrix"), "--json"],
  mutants: ["packages/proof/mutants/mutants.mjs", "--json"],
  controls: ["packages/proof/mutants/controls.mjs", "--json"]
}

const filepath = "packages/proof/results.json"
const kept = existsSync(filepath) ? JSON.parse(readFileSync(filepath, "utf8")) : {}
let failed = 0
for (const [name, command] of Object.entries(instruments)) {
  if (only.length > 0 && !only.includes(name)) continue
  const file = files.get(name)
  if (file !== undefined) {
    kept[name] = { at, result: JSON.parse(readFileSync(file, "utf8")) }
    continue
  }
  if (files.size > 0 && only.length === 0) continue
  const fingerprint = name === "mutants" ? fingerprintOfMutants() : undefined
  const isKnown = fingerprint !== undefined && kept[name]?.fingerprint === fingerprint && kept[name].exit === 0
  if (isKnown && !args.includes("--force")) {
    console.error(`proof: ${name}: skipped, because their sources, tests and tools are those of ${kept[name].at}`)
    continue
  }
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
    kept[name] = { at, fingerprint, exit: status, seconds, result: JSON.parse(stdout) }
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
writeFileSync(filepath, await format(JSON.stringify(kept), { ...(await resolveConfig(filepath)), filepath }))

const count = (n) => n.toLocaleString("en")
const sum = (rows, of) => count(rows.reduce((total, row) => total + of(row), 0))

/** For each instrument: its npm script, what it does, and its result in one sentence. */
const summaries = {
  explorer: (rows) => [
    "explore",
    "visits every state that the decision core can reach for small plans, in every order of results, timers and stops",
    `${sum(rows, (r) => r.programs)} plans, ${sum(rows, (r) => r.states)} states, ${sum(rows, (r) => r.violations.length)} violations`
  ],
  simulation: ({ planners, questions, ...plans }) => [
    `simulate -- --seeds ${plans.seeds}`,
    "runs random plans with hostile tools under a random scheduler, and checks the laws",
    `${count(plans.seeds)} fan-outs, ${count(questions?.seeds ?? 0)} more with questions, ${count(planners?.sessions ?? 0)} sessions, ${sum([plans, questions, planners], (r) => r?.violations ?? 0)} violations`
  ],
  sweep: (rows) => [
    "proof sweep",
    "interrupts the owner of a fan-out or a session at every step",
    `${rows.length} programs, ${sum(rows, (r) => r.swept ?? 0)} interruptions`
  ],
  matrix: ({ animals, policies, total }) => [
    "proof matrix",
    `stops ${animals} hostile tools under ${policies} policies at every stage, and compares each report with the ledger`,
    `${count(total.cells)} runs, ${count(total.committed)} effects, ${total.falseCancelled + total.falseCommitted + total.falseCompensated + total.unsaid} reported wrongly or not at all, ${total.violations} violations`
  ],
  mutants: ({ every, killed, mutants, score }) => [
    every === 1 ? "proof mutants" : `proof mutants -- --every ${every}`,
    "changes one expression of the decision core at a time; [the survivors](mutants/survivors.md) are explained",
    `${count(killed)} of ${count(mutants)} killed (${score.toFixed(1)} %)`
  ],
  controls: () => {
    const { faults } = JSON.parse(readFileSync("packages/proof/mutants/controls.matrix.json", "utf8"))
    const caught = faults.filter(({ results }) => Object.values(results).some(({ outcome }) => outcome === "caught"))
    return [
      "proof controls",
      "plants one fault in the engine at a time, as a [negative control](mutants/controls.md)",
      `${caught.length} of ${faults.length} caught`
    ]
  }
}
const rows = Object.entries(summaries).flatMap(([name, summarise]) => {
  if (kept[name] === undefined) return []
  const { at, exit = 0, result } = kept[name]
  const [script, does, found] = summarise(result)
  return [`| \`npm run ${script}\` | ${does} | ${found}${exit === 0 ? "" : ` (exit code ${exit})`} | ${at} |`]
})
const table = ["| command | what it does | result | commit |", "| --- | --- | --- | --- |", ...rows].join("\n")

const page = "packages/proof/README.md"
const region = /(?<=<!-- written by npm run proof -->\n)[\s\S]*?(?=<!-- end -->)/
writeFileSync(
  page,
  readFileSync(page, "utf8").replace(region, () => `\n${table}\n\n`)
)
process.exit(failed === 0 ? 0 : 1)
