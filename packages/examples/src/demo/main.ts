/**
 * The demo runs `toolscope run` with its own plan, tools and MCP server, and prints the answer and an account of the calls. Then an agent
 * loses the response to a payment. `--events` shows the calls while they run. The demo also accepts the flags of `run`
 * (`npm run demo -- --json`), and works from any folder.
 */
import type { Report } from "@toolscope/core"
import { resolve } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { main } from "toolscope/main"
import { accountOf } from "./account.ts"
import { answerOf } from "./answer.ts"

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
let ending = ""
const onReport = (report: Report.Json): undefined => {
  const answer = answerOf(report)
  if (answer !== undefined) ending = `\n${answer}\n\n${accountOf(report)}\n`
}
const code = await main([...base, ...flags], { onReport, showValue: false })
process.stdout.write(ending)
const isSafe = ending === "" || (await (await import("./payment.ts")).showLostPayment()) === 1
process.stdout.write("", () => process.exit(isSafe ? code : 1))
