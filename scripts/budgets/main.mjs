// `npm run budgets`: fails if Toolscope has outgrown a number in `budgets.json`. `npm run check` runs it after the build.
// With `--print`, it prints what it has measured, in the form of that file.
import fs from "node:fs"
import { published } from "../workspaces.mjs"
import { countCodeLines } from "./codeLines.mjs"
import { listFilesOfRace } from "./filesEntered.mjs"
import { measurePublicApi } from "./publicApi.mjs"

const measured = {
  codeLines: Object.fromEntries(published.map(({ folder, manifest }) => [manifest.name, countCodeLines(folder)])),
  ...measurePublicApi(published),
  filesOfOneFanout: (await listFilesOfRace()).length
}

/** Names each number by its path, such as `codeLines of @toolscope/core`. */
const flatten = ({ codeLines, ...totals }) =>
  new Map([
    ...Object.entries(codeLines).map(([name, lines]) => [`codeLines of ${name}`, lines]),
    ...Object.entries(totals)
  ])

if (process.argv.includes("--print")) {
  console.log(JSON.stringify(measured, null, 2))
} else {
  const budgets = flatten(JSON.parse(fs.readFileSync("budgets.json", "utf8")))
  for (const [name, size] of flatten(measured)) {
    const budget = budgets.get(name) ?? 0
    if (size <= budget) continue
    console.error(`${name}: ${size} is over the budget of ${budget}.`)
    process.exitCode = 1
  }
  if (process.exitCode === 1)
    console.error("Remove something, or raise the number in budgets.json, in a commit that says what users gain.")
}
