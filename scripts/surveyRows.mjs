// `node scripts/surveyRows.mjs COMMIT`: renews the rows of packages/proof/SURVEY.md. `.ci/survey` sends one line for each
// step that has run: `COMMAND<tab>EXIT CODE<tab>SECONDS`.
import { readFileSync, writeFileSync } from "node:fs"

const page = new URL("../packages/proof/SURVEY.md", import.meta.url)
const lines = readFileSync(page, "utf8").trimEnd().split("\n")
const isRow = (line) => line.startsWith("| `")
const rows = new Map(lines.filter(isRow).map((row) => [row.split("`")[1], row]))

for (const line of readFileSync(process.stdin.fd, "utf8").split("\n").filter(Boolean)) {
  const [command, exitCode, seconds] = line.split("\t")
  rows.set(
    command,
    `| \`${command}\` | ${exitCode === "0" ? "passed" : "**failed**"} | ${seconds} | ${process.argv[2]} |`
  )
}
writeFileSync(page, [...lines.filter((line) => !isRow(line)), ...[...rows.values()].toSorted(), ""].join("\n"))
