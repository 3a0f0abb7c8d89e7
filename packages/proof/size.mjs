// `npm run proof size` counts the lines of the core, and the files that take part in a call.
//
// Comments and blank lines do not count. The promise entry is counted apart: only `Tool.fromPromise` uses it. A file takes part if one of its functions runs between `Plan.call` and the result, in a process that
// has made such a call before.
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import "../../scripts/check-node.mjs"
import { listFilesOfRace } from "../../scripts/budgets/filesEntered.mjs"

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

const entered = await listFilesOfRace()
console.log(`one Fanout.run in which two reads race goes through ${entered.length} files`)
if (process.argv.includes("--list")) for (const name of entered) console.log(`  ${name}`)
