/**
 * In the demo, an agent first loses the response to a payment. Then `toolscope run` runs a plan with its own tools and MCP server, and we print
 * the answer and an account of the calls. `--events` shows the calls while they run. The demo also accepts the flags of `run`
 * (`npm run demo -- --json`), and works from any folder.
 */
import type { Report } from "@toolscope/core"
import { resolve } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { main } from "toolscope/main"
import { accountOf } from "./account.ts"
import { answerOf } from "./answer.ts"
import { aboutPlan, aboutTables, furtherDemos } from "./captions.ts"

/** The demo's files contain paths relative to the top folder of the repository. */
const root = fileURLToPath(new URL("../../../../", import.meta.url))
const demo = "packages/examples/demo"
const base = ["run", `${demo}/plan.json`, "--tools", "packages/examples/src/demo/tools.ts", "--mcp", `${demo}/mcp.json`]

/** Resolves paths in flags relative to the caller's folder. */
const withPaths = (flags: ReadonlyArray<string>, from: string): ReadonlyArray<string> =>
  flags.map((flag, i) => {
    const [, name, path] = /^(--(?:journal|trace|log|tools|mcp))=(.+)$/s.exec(flag) ?? []
    if (name !== undefined && path !== undefined) return `${name}=${resolve(from, path)}`
    return /^--(journal|trace|log|tools|mcp)$/.test(flags[i - 1] ?? "") ? resolve(from, flag) : flag
  })

const given = withPaths(process.argv.slice(2), process.cwd())
const isChosen = given.some((flag) => ["--events", "--progress", "--quiet", "-q"].includes(flag))
const flags = isChosen ? given.filter((flag) => flag !== "--events") : ["--quiet", ...given]
process.chdir(root)

/** Any other flag may ask for JSON or for help, or be a mistake, so the command then speaks first. */
const tourFlags = /^(-q|--(events|progress|quiet|journal|trace))(=|$)/
const isTour = given.every((flag) => !flag.startsWith("-") || tourFlags.test(flag))
if (isTour) {
  const { showLostPayment } = await import("./payment.ts")
  if ((await showLostPayment()) !== 1) throw new Error("The bank should have counted exactly one payment")
  console.log(`\n${aboutPlan}\n`)
}

let ending = ""
const onReport = (report: Report.Json): string => {
  const answer = answerOf(report)
  if (answer !== undefined) ending = `\n${answer}\n\n${accountOf(report)}\n\n${furtherDemos}\n`
  return aboutTables
}
const code = await main([...base, ...flags], { onReport, showValue: false })
process.stdout.write(ending, () => process.exit(code))
