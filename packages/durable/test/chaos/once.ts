/**
 * `npm run proof chaos:once -- --rounds 30 --seed 1`: on PostgreSQL and behind PgBouncer, or `--only` on one of them.
 * With `--without-once`, the payment has a plain `identity`, and the run must fail.
 */
import { parseArgs } from "node:util"
import { chaosOfPayers } from "./payers.ts"

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "30" },
    seed: { type: "string", default: "1" },
    only: { type: "string" },
    "without-once": { type: "boolean" }
  }
})
const options = { rounds: Number(values.rounds), seed: Number(values.seed), hasOnce: values["without-once"] !== true }
const databases = (["postgres", "pgbouncer"] as const).filter((name) => name === (values.only ?? name))
if (databases.length === 0) throw new Error(`--only must be postgres or pgbouncer, got "${values.only}"`)
let failed = false
for (const database of databases) {
  const { problems, ...counts } = await chaosOfPayers({ ...options, database })
  console.log(database, counts)
  for (const problem of problems) console.log(`  ${problem}`)
  failed ||= problems.length > 0
}
process.exit(failed ? 1 : 0)
