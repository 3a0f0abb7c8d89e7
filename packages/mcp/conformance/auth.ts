/**
 * `npm run outside mcp:auth [-- SCENARIO…]`: runs the official suite's client scenarios for authorization against `client.ts`. Exit 1 if
 * a check fails or warns.
 */
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { checksIn, install, requiredBy, run } from "./suite.ts"

const revision = "2026-07-28"

/** The suite does not score these. They use an `authProvider`. */
const extensions = ["auth/client-credentials-basic", "auth/client-credentials-jwt"]

const passes = async (scenario: string, results: string): Promise<boolean> => {
  const version = extensions.includes(scenario) ? [] : ["--spec-version", revision]
  const command = "node --conditions=@toolscope/source client.ts"
  const args = ["client", "--command", command, "--scenario", scenario, ...version, "--output-dir", results]
  const hasEnded = await run([...args, "--timeout", "120000"], true)
  const checks = checksIn(join(results, "auth"), basename(scenario))
  const faults = checks.filter(({ status }) => status === "FAILURE" || status === "WARNING")
  for (const { description, errorMessage, id, status } of faults)
    console.log(`  ${scenario}: ${id}: ${status}: ${errorMessage ?? description}`)
  const hasRun = hasEnded && checks.length > 0
  if (!hasRun && faults.length === 0) console.log(`  ${scenario}: the client or the suite did not end as it should`)
  return hasRun && faults.length === 0
}

install()
const results = mkdtempSync(join(tmpdir(), "toolscope-conformance-"))
const required = requiredBy(revision, "client").filter((name) => name.startsWith("auth/"))
const chosen = process.argv.slice(2)
const groups =
  chosen.length > 0 ? { chosen } : { [`required by ${revision}`]: required, "client credentials": extensions }
for (const [title, scenarios] of Object.entries<ReadonlyArray<string>>(groups)) {
  let passed = 0
  for (const scenario of scenarios) if (await passes(scenario, results)) passed++
  console.log(`${title}: ${passed} of ${scenarios.length}`)
  if (passed < scenarios.length) process.exitCode = 1
}
console.log(`every check is in ${results}`)
