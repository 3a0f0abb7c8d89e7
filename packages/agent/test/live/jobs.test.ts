import { execFile } from "node:child_process"
import { join } from "node:path"
import { assert, it } from "vitest"
import { startPostgres } from "../../../durable/test/postgres.ts"

it("a job in PostgreSQL pays once across an outage and a kill, and only its owner continues it", async () => {
  await using server = await startPostgres()
  const command = [
    "--conditions=@toolscope/source",
    join(import.meta.dirname, "../retries/job.ts"),
    server.newDatabase()
  ]
  const run = (...args: Array<string>) =>
    new Promise<string>((resolve) => {
      execFile(process.execPath, [...command, ...args], (error, output) => resolve(output + (error?.signal ?? "")))
    })
  assert.strictEqual(await run("a", "ada", "fails"), "paying\nAgentFailure\n")
  assert.strictEqual(await run("a", "bob", "answers"), "Diverged\n")
  assert.strictEqual(await run("a", "ada", "dies"), "SIGKILL")
  assert.strictEqual(await run("a", "ada", "answers"), "Paid\n")
  assert.strictEqual(await run("b", "bob", "answers"), "paying\nPaid\n")
})
