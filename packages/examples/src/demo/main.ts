/**
 * The demo opens with the README's story, in which a model declares the policy of its calls. Next, an agent loses the response to a payment.
 * Then `toolscope run` runs a plan with its own tools and MCP server.
 *
 * With any flag, only the plan runs, and we print the command's tables and the answer: `--tables`, `--events` to see the calls while they run,
 * or a flag of `run`, such as `--json`. The demo works from any folder.
 */
import type { Report } from "@toolscope/core"
import { resolve } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { answerOf } from "./answer.ts"
import { aboutTables } from "./captions.ts"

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
process.chdir(root)

const showTables = async (): Promise<void> => {
  const isLive = given.includes("--events")
  const isQuiet = given.some((flag) => ["--quiet", "-q"].includes(flag))
  const flags = given.filter((flag) => flag !== "--events" && flag !== "--tables")
  let ending = ""
  const onReport = (report: Report.Json): string => {
    const answer = answerOf(report)
    if (answer !== undefined) ending = `\n${answer}\n`
    return aboutTables
  }
  const { main } = await import("toolscope/main")
  const code = await main([...base, ...(isLive || isQuiet ? [] : ["--quiet"]), ...flags], {
    onReport,
    showValue: false
  })
  process.stdout.write(ending, () => process.exit(code))
}

if (given.length === 0) await (await import("./tour.ts")).showTour(base)
else await showTables()
