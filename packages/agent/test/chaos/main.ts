/**
 * `npm run proof chaos:chats -- [--chats N] [--kills N] [--seed N] [--only NAME]` runs on SQLite, on PostgreSQL, with two instances
 * behind PgBouncer and a restart of the database, and on a cluster of two. It exits with 1 after a violation.
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { chaos } from "./run.ts"

const number = (usual: number) => ({ type: "string", default: String(usual) }) as const
const { values } = parseArgs({
  options: { chats: number(40), kills: number(15), seed: number(1), only: { type: "string" } }
})
const options = { chats: Number(values.chats), kills: Number(values.kills), seed: Number(values.seed) }

await using postgres = await startPostgres()
const folder = mkdtempSync(join(tmpdir(), "toolscope-chaos-"))
const pooled = await postgres.startPooler()
const setups = {
  SQLite: { log: join(folder, "chats.db") },
  PostgreSQL: { log: postgres.newDatabase() },
  cluster: { log: postgres.newDatabase(), instances: 2, host: "cluster" as const },
  PgBouncer: { log: pooled(postgres.newDatabase()), instances: 2, restart: () => postgres.kill().then(postgres.start) }
}
const chosen = Object.entries(setups).filter(([name]) => name === (values.only ?? name))
if (chosen.length === 0) throw new Error(`--only must be one of ${Object.keys(setups).join(", ")}`)
for (const [name, setup] of chosen) {
  const found = await chaos({ ...options, ...setup })
  console.log(name, JSON.stringify(found, null, 2))
  if (found.violations.length > 0) process.exitCode = 1
}
if (process.exitCode === 1) console.log(`the SQLite log is in ${folder}`)
else rmSync(folder, { recursive: true })
