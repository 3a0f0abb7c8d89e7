// `npm run proof size` counts the lines of the core, and the files that take part in a call.
//
// Comments and blank lines do not count. The promise entry is counted apart: only `Tool.fromPromise` uses it. A file takes part if one of its functions runs between `Plan.call` and the report, in a process that
// has made such a call before.
import { readdirSync, readFileSync } from "node:fs"
import { Session } from "node:inspector/promises"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import "../../scripts/check-node.mjs"

const source = fileURLToPath(new URL("../core/src/", import.meta.url))
const files = readdirSync(source, { recursive: true }).filter((name) => name.endsWith(".ts"))
const texts = new Map(files.map((name) => [name, readFileSync(join(source, name), "utf8")]))

const codeOf = (text) =>
  text
    .replace(/^\s*\/\*[^]*?\*\/[ \t]*$/gm, "")
    .split("\n")
    .filter((line) => !/^\s*(\/\/.*)?$/.test(line))
const promiseEntry = codeOf(texts.get("internal/tool/promise.ts")).length
const all = [...texts.values()].reduce((sum, text) => sum + codeOf(text).length, 0)
console.log(`${files.length} files, ${all - promiseEntry} lines of code, and ${promiseEntry} of the promise entry`)

const sizes = [...texts].map(([name, text]) => [name, text.split("\n").length - 1])
console.log(`${sizes.reduce((sum, [, lines]) => sum + lines, 0)} lines with comments and blank lines`)
for (const [name, lines] of sizes.filter(([, lines]) => lines > 350)) console.log(`  ${lines} lines: ${name}`)

for (const [name, text] of texts)
  for (const [, title, body] of text.matchAll(/^(?:export )?class (\w+)[^]*?\{\n([^]*?)^\}/gm)) {
    const fields = [...body.matchAll(/^  (?:private )?(?!readonly |get |set |static )\w+(?::| =)/gm)]
    if (fields.length > 12) console.log(`  ${fields.length} mutable fields: ${title} in ${name}`)
  }

const [{ Contract, Fanout, Plan, Tool }, Effect] = await Promise.all([
  import("@toolscope/core"),
  import("effect/Effect")
])
const tool = (name, handler) => Tool.make(name, { contract: Contract.readOnly, handler })
const answer = tool("answer", () => Effect.succeed(1))
const wait = tool("wait", () => Effect.sleep(1))
const hang = tool("hang", () => Effect.never)
const reportOf = (plan) =>
  Effect.runPromise(Effect.scoped(Effect.flatMap(Fanout.start(plan()), (handle) => handle.report)))
const ways = {
  "a call that succeeds at once": () => Plan.call(answer),
  "a call that waits": () => Plan.call(wait),
  "a call that is cancelled": () => Plan.firstSuccess({ answer: Plan.call(answer), hang: Plan.call(hang) })
}

const session = new Session()
session.connect()
await session.post("Profiler.enable")
for (const [title, plan] of Object.entries(ways)) {
  for (let i = 0; i < 3; i++) await reportOf(plan)
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false })
  await reportOf(plan)
  const { result } = await session.post("Profiler.takePreciseCoverage")
  await session.post("Profiler.stopPreciseCoverage")
  const used = result.filter(
    ({ functions, url }) => url.includes("/packages/core/src/") && functions.some(({ ranges }) => ranges[0].count > 0)
  )
  const names = used.map(({ url }) => url.slice(url.indexOf("/core/src/") + 10))
  console.log(`${title} goes through ${names.length} files`)
  if (process.argv.includes("--list")) for (const name of names.sort()) console.log(`  ${name}`)
}
