/**
 * `npm run proof chaos:chats -- [--chats N] [--kills N] [--seed N]` runs on SQLite and on PostgreSQL, and exits with 1 after a violation.
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { chaos } from "./run.ts"

const number = (usual: number) => ({ type: "string", default: String(usual) }) as const
const { values } = parseArgs({ options: { chats: number(40), kills: number(15), seed: number(1) } })
const options = { chats: Number(values.chats), kills: Number(values.kills), seed: Number(values.seed) }

await using postgres = await startPostgres()
const folder = mkdtempSync(join(tmpdir(), "toolscope-chaos-"))
for (const [name, log] of Object.entries({ SQLite: join(folder, "chats.db"), PostgreSQL: postgres.newDatabase() })) {
  const found = await chaos({ ...options, log })
  console.log(name, JSON.stringify(found, null, 2))
  if (found.violations.length > 0) process.exitCode = 1
}
if (process.exitCode === 1) console.log(`the SQLite log is in ${folder}`)
else rmSync(folder, { recursive: true })
