/**
 * `npm run proof chaos -- --kills 200 --seed 1`: on SQLite and PostgreSQL.
 */
import { parseArgs } from "node:util"
import { chaos } from "./chaos.ts"

const { values } = parseArgs({
  options: { kills: { type: "string", default: "200" }, seed: { type: "string", default: "1" } }
})
let failed = false
for (const database of ["sqlite", "postgres"] as const) {
  const { problems, ...counts } = await chaos({ database, kills: Number(values.kills) / 2, seed: Number(values.seed) })
  console.log(database, counts)
  for (const problem of problems) console.log(`  ${problem}`)
  failed ||= problems.length > 0
}
process.exit(failed ? 1 : 0)
