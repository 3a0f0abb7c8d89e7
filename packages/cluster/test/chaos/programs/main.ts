/**
 * `npm run proof chaos:programs -- --rounds 35 --lease 6000 --seed 1`. With `--only kill,freeze`, no other fault follows the first deploy.
 * `--runners` is 3 by default, and `--encrypted` gives the log a key. An order comes `--every` so many milliseconds.
 * `--patience` is the number of milliseconds in which the jobs must finish after the last round.
 * With `--blind-probes` or `--lost-alerts`, the run must fail.
 */
import { parseArgs } from "node:util"
import { keepIfFailed } from "../../../../durable/test/chaos/evidence.ts"
import { faults, type Options, play } from "./play.ts"
import { startShop } from "./shop.ts"

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "35" },
    lease: { type: "string", default: "6000" },
    seed: { type: "string", default: "1" },
    patience: { type: "string", default: "300000" },
    runners: { type: "string", default: "3" },
    every: { type: "string", default: "500" },
    encrypted: { type: "boolean", default: false },
    only: { type: "string" },
    "blind-probes": { type: "boolean", default: false },
    "lost-alerts": { type: "boolean", default: false }
  }
})
const kinds = faults.filter((fault) => values.only?.split(",").includes(fault) ?? true)
if (kinds.length === 0) throw new Error(`--only needs one of ${faults.join(", ")}, got "${values.only}"`)
const options: Options = {
  rounds: Array.from({ length: Number(values.rounds) }, (_, i) => kinds[i % kinds.length]!),
  leaseMillis: Number(values.lease),
  runners: Number(values.runners),
  orderEveryMillis: Number(values.every),
  isEncrypted: values.encrypted,
  seed: Number(values.seed),
  patienceMillis: Number(values.patience),
  losesAlerts: values["lost-alerts"]
}
using shop = await startShop(values["blind-probes"])
const storedRows = new Map<number, ReadonlyArray<string>>()
const { counts, problems } = await keepIfFailed(
  { name: "programs", options, ledger: { writes: shop.ledger, storedRows } },
  () => play(options, shop, storedRows),
  ({ problems }) => problems
)
console.log(counts, "\nfaults of the services:", shop.faults)
for (const problem of problems) console.log(`  ${problem}`)
process.exit(problems.length > 0 ? 1 : 0)
