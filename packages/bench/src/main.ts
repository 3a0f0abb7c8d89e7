/**
 * `npm run bench [-- --quick] [-- --json] [-- --check] [-- --sizes 5,1000] [-- --programs] [-- --agents] [-- --garbage]` measures the cost of a call, of a program
 * of code mode and of an agent's step, as ratios within one run, and the old garbage of finished runs. The last three flags measure only those. Writes the
 * table to standard output, and its progress to standard error. With `--check`, exits with 1 if a ratio is over its limit.
 */
import type { ChildProcess } from "node:child_process"
import { parseArgs } from "node:util"
import { measureAgents, tableOfAgents } from "./agents.ts"
import { ask, start } from "./children.ts"
import { kinds, type Name, names } from "./contenders.ts"
import { checksOfGarbage, measureGarbage, tableOfGarbage } from "./garbage.ts"
import { measure, type Samples } from "./measure.ts"
import { checksOfPrograms, measurePrograms, tableOfPrograms } from "./programs.ts"
import { checksOf, type Memory, type Result, type Row, rowsOf, tableOf } from "./result.ts"
import type { Sample } from "./worker.ts"

const { values: flags } = parseArgs({
  options: {
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    check: { type: "boolean", default: false },
    programs: { type: "boolean", default: false },
    agents: { type: "boolean", default: false },
    garbage: { type: "boolean", default: false },
    sizes: { type: "string", default: "5,100,1000,10000,100000" }
  }
})
const sizes = flags.sizes.split(",").map(Number)
if (sizes.some((size) => !Number.isInteger(size) || size < 1)) {
  console.error(`--sizes is a list of whole numbers from 1, such as 5,1000, not ${flags.sizes}`)
  process.exit(2)
}

const measureSize = (children: ReadonlyMap<Name, ChildProcess>, calls: number): Promise<ReadonlyArray<Samples>> => {
  // enough runs to measure the time of a sample
  const runs = Math.ceil((flags.quick ? 2_000 : 20_000) / calls)
  const tasks = [...children].map(([name, child]) => ({ name, sample: () => ask<Sample>(child, { calls, runs }) }))
  // one garbage collection can change a ratio by a third, so a median needs many rounds
  return measure(tasks, flags.quick ? 3 : 21, flags.quick && calls > 20_000 ? 1 : 2)
}

const isAll = !flags.programs && !flags.agents && !flags.garbage
// the figures of agents are only reported
const agents = isAll || flags.agents ? await measureAgents(flags.quick) : undefined
const rows: Array<Row> = []
const memory: Array<Memory> = []
for (const kind of isAll ? kinds : []) {
  const children = new Map(names.map((name) => [name, start(name, kind)]))
  for (const calls of sizes) {
    console.error(`${kind}, ${calls.toLocaleString("en")} calls`)
    rows.push(...rowsOf(kind, calls, await measureSize(children, calls)))
  }
  for (const child of children.values()) child.kill()
}
for (const name of isAll ? names : []) {
  // a new process, because freeing the remains of earlier runs would hide memory
  const child = start(name, "waits")
  memory.push({ name, bytes: await ask(child, { waiting: 10_000 }) })
  child.kill()
}
const programs = isAll || flags.programs ? await measurePrograms(flags.quick) : undefined
const garbage = isAll || flags.garbage ? measureGarbage(flags.quick) : undefined
const result: Result = {
  rows,
  memory,
  checks: [
    ...checksOf(rows, memory),
    ...(programs ? checksOfPrograms(programs) : []),
    ...checksOfGarbage(garbage ?? [])
  ]
}
const json = JSON.stringify({ node: process.version, ...result, programs, agents, garbage }, null, 2)
const tables = [
  agents && tableOfAgents(agents),
  programs && tableOfPrograms(programs),
  garbage && tableOfGarbage(garbage),
  result.checks.length > 0 && tableOf(result)
]
console.log(flags.json ? json : tables.filter(Boolean).join("\n\n"))
if (flags.check && result.checks.some(({ ok }) => !ok)) process.exitCode = 1
