/**
 * `npm run proof jobs -- [--from SEED] [--count N] [--play PROGRAM]` crashes generated jobs at every stored tick, and prints each
 * fault with the command that repeats it. The exit code is 1 if a job that obeys the manual has written twice or late, has given a
 * request another's result or hangs, or if more than 3 % of all jobs have any fault.
 */
import process from "node:process"
import { parseArgs } from "node:util"
import type { Fault } from "../jobs/judge.ts"
import { generate, obeys, parse, show } from "../jobs/programs.ts"
import { sweep } from "../jobs/sweep.ts"

const harms: ReadonlyArray<Fault["kind"]> = ["twice", "late", "astray", "hang"]
const toleratedShare = 0.03

const { values } = parseArgs({
  options: {
    from: { type: "string", default: "0" },
    count: { type: "string", default: "500" },
    play: { type: "string" }
  }
})
const from = Number(values.from)
const count = values.play === undefined ? Number(values.count) : 1
if (!Number.isInteger(from) || !Number.isInteger(count) || from < 0 || count < 1) {
  console.error("usage: jobs [--from SEED] [--count N] [--play PROGRAM]")
  process.exit(2)
}

const tallies = { "obey the manual": { all: 0, right: 0 }, "break a rule": { all: 0, right: 0 } }
let stories = 0
let faulty = 0
let isHarmed = false
for (let seed = from; seed < from + count; seed++) {
  const program = values.play === undefined ? generate(seed) : parse(values.play)
  const swept = await sweep(program, seed)
  const [worst] = swept.faults
  const group = obeys(program) ? "obey the manual" : "break a rule"
  stories += swept.stories
  tallies[group].all++
  if (worst === undefined) {
    tallies[group].right++
    continue
  }
  faulty++
  isHarmed ||= obeys(program) && swept.faults.some(({ kind }) => harms.includes(kind))
  console.log(
    `${worst.kind} after [${worst.endings.join()}], in one of the jobs that ${group}: ${worst.detail.slice(0, 240)}`
  )
  console.log(`  npm run proof jobs -- --from ${seed} --play "${show(program)}"`)
}
for (const [group, { all, right }] of Object.entries(tallies))
  console.log(`${right} of ${all} jobs that ${group} end right`)
console.log(`${stories} stories`)
process.exit(isHarmed || faulty > toleratedShare * count ? 1 : 0)
