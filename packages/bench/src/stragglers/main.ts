/**
 * `npm run bench stragglers [-- --turns N --seed N --svg FILE]` shows what a policy saves when some requests are slow, fail or hang, and
 * what it costs. It prints the table of docs/evidence.md, and `--svg` draws its plot.
 */
import * as Effect from "effect/Effect"
import { writeFileSync } from "node:fs"
import process from "node:process"
import { parseArgs } from "node:util"
import { percent, plot, seconds } from "./plot.ts"
import { drawTurns } from "./requests.ts"
import { percentile, simulate } from "./simulate.ts"
import { ways } from "./ways.ts"

const { values: flags } = parseArgs({
  options: {
    turns: { type: "string", default: "2000" },
    seed: { type: "string", default: "1" },
    svg: { type: "string" }
  }
})

const numberOf = (flag: "turns" | "seed"): number => {
  if (/^[1-9]\d*$/.test(flags[flag])) return Number(flags[flag])
  console.error(`--${flag} needs a whole number above 0, got "${flags[flag]}"`)
  return process.exit(2)
}

const results = await drawTurns(numberOf("turns"), numberOf("seed")).pipe(
  Effect.flatMap((turns) => Effect.forEach(ways, (way) => simulate(way, turns))),
  Effect.runPromise
)

console.log("| way | median | 99th percentile | turns with two searches | optional results | model requests |")
console.log("| --- | ---: | ---: | ---: | ---: | ---: |")
for (const result of results) {
  const times = [0.5, 0.99].map((share) => seconds(percentile(result, share)))
  const shares = [result.answered, result.lookUps].map(percent)
  console.log(`| ${[result.name, ...times, ...shares, result.modelRequests.toFixed(2)].join(" | ")} |`)
}
if (flags.svg !== undefined) writeFileSync(flags.svg, plot(results))
