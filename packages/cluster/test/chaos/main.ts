/**
 * `npm run proof chaos:cluster -- --rounds 100 --lease 6000 --seed 1`. With `--only kill`, nothing else happens.
 * With `--without-once`, the orders have a plain `identity`, and the run must fail.
 */
import { parseArgs } from "node:util"
import { chaos, type Fault, faults } from "./chaos.ts"

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "100" },
    lease: { type: "string", default: "6000" },
    seed: { type: "string", default: "1" },
    only: { type: "string" },
    "without-once": { type: "boolean" }
  }
})
const kinds = values.only === undefined ? faults : [values.only as Fault]
const rounds = Array.from({ length: Number(values.rounds) }, (_, i) => kinds[i % kinds.length]!)
const { problems, takeovers, ...counts } = await chaos({
  rounds,
  lease: Number(values.lease),
  seed: Number(values.seed),
  hasOnce: values["without-once"] !== true,
  onRound: (number, fault) => {
    console.error(`round ${number} of ${rounds.length}: ${fault}`)
  }
})
console.log(`${rounds.length} rounds`, counts)
const seconds = (millis: number | undefined) => `${((millis ?? 0) / 1000).toFixed(1)} s`
console.log(`takeover, with a lease of ${seconds(Number(values.lease))}:`)
for (const [fault, times] of Object.entries(takeovers)) {
  const sorted = [...times].sort((a, b) => a - b)
  const median = sorted[Math.floor(sorted.length / 2)]
  console.log(
    `  ${fault.padEnd(8)} ${sorted.length} sessions, median ${seconds(median)}, at most ${seconds(sorted.at(-1))}`
  )
}
for (const problem of problems) console.log(`  ${problem}`)
process.exit(problems.length > 0 ? 1 : 0)
