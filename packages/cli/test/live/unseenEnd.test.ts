/**
 * A stopped MCP write whose server only confirms the stop.
 */
import { assert, it } from "@effect/vitest"
import { Laws } from "@toolscope/testing"
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { call, folder, reportOf, toolscope } from "../command.ts"

const server = fileURLToPath(new URL("../../../mcp/test/fixtures/receipts.ts", import.meta.url))

it("is named on standard error, and a plan that succeeds still exits with 0", async () => {
  using files = folder()
  const args = [server, "up", files.write("notes", "")]
  const config = files.write("mcp.json", { mcpServers: { s: { command: process.execPath, args } } })
  const all = [{ id: "slow", settled: { deadline: "1 second", of: call("s__write", { name: "a" }) } }]
  const plan = files.write("plan.json", { toolscope: 1, drain: "1 minute", plan: { all } })
  const journal = files.path("journal.jsonl")
  const done = await toolscope(["run", plan, "--mcp", config, "--json", "--journal", journal])
  assert.strictEqual(done.code, 0, done.stdout + done.stderr)
  assert.include(done.stderr, "left behind: /slow (s__write) was stopped, but its server may still carry it out")
  assert.deepInclude(reportOf(done).calls[0], { leftBehind: true, endUnseen: true })
  const lines = readFileSync(journal, "utf8").trim().split("\n")
  assert.deepStrictEqual(Laws.check(lines.map((line) => JSON.parse(line))), [])
})
