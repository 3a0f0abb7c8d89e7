/**
 * `npm run proof jobs:waiting -- [--from SEED] [--count N] [--play PROGRAM]` gives generated jobs approvals, signals, long sleeps, downtime, stops
 * and retries, and prints each fault with the command that repeats it. The exit code is 1 after any fault.
 */
import process from "node:process"
import { parseArgs } from "node:util"
import { generate } from "../jobs/waiting/predict.ts"
import { parse, show } from "../jobs/waiting/programs.ts"
import { sweep } from "../jobs/waiting/sweep.ts"

const { values } = parseArgs({
  options: {
    from: { type: "string", default: "0" },
    count: { type: "string", default: "200" },
    play: { type: "string" }
  }
})
const from = Number(values.from)
const count = values.play === undefined ? Number(values.count) : 1
if (!Number.isInteger(from) || !Number.isInteger(count) || from < 0 || count < 1) {
  console.error("usage: jobs:waiting [--from SEED] [--count N] [--play PROGRAM]")
  process.exit(2)
}

let stories = 0
let right = 0
for (let seed = from; seed < from + count; seed++) {
  const program = values.play === undefined ? generate(seed) : parse(values.play)
  const swept = await sweep(program, seed)
  const [first] = swept.faults
  stories += swept.stories
  if (first === undefined) {
    right++
    continue
  }
  console.log(`${first.kind} after ${JSON.stringify(first.mishaps)}: ${first.detail.slice(0, 240)}`)
  console.log(`  npm run proof jobs:waiting -- --from ${seed} --play "${show(program)}"`)
}
console.log(`${right} of ${count} jobs end right in ${stories} stories`)
process.exit(right === count ? 0 : 1)
