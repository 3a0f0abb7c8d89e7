/**
 * `npm run outside mcp:conformance [-- REVISION…]`: runs the server scenarios that the official suite requires for each revision of the protocol, first against our
 * test server alone, then through `toolscope mcp --http`. Exit 1 if the server alone fails a scenario, or if the gateway fails other checks than `unsupported`.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import { serve, withoutPrefix } from "./loopback.ts"
import { checksIn, install, requiredBy, run } from "./suite.ts"
import { newer, older } from "./upstream.ts"

/** `unsupported`: the checks that need sampling or roots. */
const revisions = {
  "2025-11-25": { upstream: older, unsupported: ["tools-call-sampling"] },
  "2026-07-28": {
    upstream: newer,
    unsupported: [
      "sep-2575-server-rejects-undeclared-capability",
      "sep-2575-missing-capability-http-400",
      "sep-2322-sampling-incomplete",
      "sep-2322-list-roots-incomplete",
      "sep-2322-multiple-inputs-incomplete",
      "sep-2322-respect-client-capabilities"
    ]
  }
}
type Revision = keyof typeof revisions

const here = fileURLToPath(new URL("./", import.meta.url))

/** Runs the suite, and returns the checks of each required scenario. A scenario without checks has failed. */
const runSuite = async (url: string, revision: Revision, results: string) => {
  await run(["server", "--url", url, "--requirements", revision, "--output-dir", results])
  return requiredBy(revision, "server").map((scenario) => {
    const checks = checksIn(results, `server-${scenario}`)
    return { scenario, checks, hasFailed: checks.length === 0 || checks.some(({ status }) => status === "FAILURE") }
  })
}

/** Starts the command as users do, and waits until it serves the tools of the server. */
const startGateway = async (upstream: string, config: string) => {
  writeFileSync(config, JSON.stringify({ mcpServers: { upstream: { url: upstream } } }))
  const bin = join(here, "../../cli/src/bin.ts")
  const child = spawn(
    process.execPath,
    ["--conditions=@toolscope/source", bin, "mcp", "--mcp", config, "--http", "0"],
    {
      env: { ...process.env, TOOLSCOPE_TOKENS: "" },
      stdio: ["ignore", "ignore", "pipe"]
    }
  )
  const exited = once(child, "exit")
  let said = ""
  const url = await new Promise<string>((resolve, reject) => {
    createInterface({ input: child.stderr }).on("line", (line) => {
      said += `${line}\n`
      const [url] = /http:\/\/127\.0\.0\.1:\d+\/mcp/.exec(said) ?? []
      if (line.includes("skipped MCP server")) child.kill()
      else if (url !== undefined && /serving [1-9]\d* tools/.test(said)) resolve(url)
    })
    void exited.then(() => {
      reject(new Error(`the gateway did not start:\n${said}`))
    })
  })
  const close = async () => {
    child.kill()
    await exited
  }
  return { url, close }
}

/** Prints the score and every check that did not pass. Returns whether exactly the `expected` checks failed. */
const report = (title: string, results: Awaited<ReturnType<typeof runSuite>>, expected: ReadonlyArray<string>) => {
  console.log(`${title}: ${results.filter(({ hasFailed }) => !hasFailed).length} of ${results.length}`)
  const failed = new Set<string>()
  const surprises: Array<string> = []
  for (const { checks, scenario } of results) {
    if (checks.length === 0) surprises.push(`${scenario} did not run`)
    for (const { errorMessage = "", id, status } of checks) {
      if (status === "WARNING") console.log(`  ${scenario}, warning: ${errorMessage}`)
      if (status !== "FAILURE") continue
      failed.add(id)
      if (expected.includes(id)) console.log(`  ${scenario}: ${id} needs sampling or roots`)
      else surprises.push(`${scenario}: ${id} failed: ${errorMessage}`)
    }
  }
  for (const id of expected) if (!failed.has(id)) surprises.push(`${id} no longer fails: remove it from "unsupported"`)
  for (const surprise of surprises) console.log(`  UNEXPECTED: ${surprise}`)
  return surprises.length === 0
}

const measure = async (revision: Revision, folder: string): Promise<boolean> => {
  const { unsupported, upstream } = revisions[revision]
  const server = await serve(upstream())
  const alone = await runSuite(server.url, revision, join(folder, `${revision}-alone`))
  const isSound = report(`${revision}, the server alone`, alone, [])
  const gateway = await startGateway(server.url, join(folder, "mcp.json"))
  const relay = await withoutPrefix(gateway.url, "upstream__")
  try {
    const results = await runSuite(relay.url, revision, join(folder, `${revision}-gateway`))
    return report(`${revision}, through the gateway`, results, unsupported) && isSound
  } finally {
    relay.close()
    await gateway.close()
    server.close()
  }
}

const known = Object.keys(revisions)
const chosen = process.argv.length > 2 ? process.argv.slice(2) : known
const wrong = chosen.find((revision) => !known.includes(revision))
if (wrong !== undefined) {
  console.error(`unknown revision ${JSON.stringify(wrong)}: write ${known.join(" or ")}, or nothing for both`)
  process.exit(2)
}
install()
const folder = mkdtempSync(join(tmpdir(), "toolscope-conformance-"))
for (const revision of chosen) if (!(await measure(revision as Revision, folder))) process.exitCode = 1
console.log(`every check is in ${folder}`)
