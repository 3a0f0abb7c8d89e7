/**
 * `npm run outside once -- [--only TEXT] [--told] [--without-once]` prints the table of README.md. The exit code is 1 if
 * Toolscope is wrong anywhere.
 */
import { parseArgs } from "node:util"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { installPinned } from "../../../eval/peers/install.ts"
import { startBank } from "./bank.ts"
import { entries, playMatrix, type Row } from "./matrix.ts"
import { ours, situations } from "./situations.ts"
import { playStripe } from "./stripe.ts"

const { values } = parseArgs({
  options: { only: { type: "string", default: "" }, told: { type: "boolean" }, "without-once": { type: "boolean" } }
})
const hasOnce = values["without-once"] !== true
const chosen = Object.entries(situations).filter(([name]) => name.includes(values.only))
const hasStripe = "stripe".includes(values.only.toLowerCase())
if (chosen.length === 0 && !hasStripe) {
  console.error(`--only must be "stripe" or a part of a situation's name, got "${values.only}"`)
  process.exit(2)
}

installPinned(new URL("peer/", import.meta.url), "Powertools")
await using postgres = await startPostgres()
using bank = await startBank()

const print = (...cells: ReadonlyArray<string>): void => console.log(`| ${cells.join(" | ")} |`)

if (chosen.length > 0) {
  const rows: Array<Row> = []
  print("situation", ...entries)
  print("---", ...entries.map(() => "---"))
  for await (const [name, row] of playMatrix(postgres, bank, chosen, hasOnce)) {
    rows.push(row)
    print(name, ...entries.map((entry) => row.get(entry)?.verdict ?? "–"))
    for (const [entry, { told, verdict }] of row) {
      const isOurFault = verdict !== "ok" && ours.some((one) => one === entry)
      if (isOurFault) process.exitCode = 1
      if (isOurFault || values.told) for (const answer of told) console.error(`  ${entry}: ${answer?.slice(0, 400)}`)
    }
  }
  const scores = entries.map((entry) => {
    const cells = rows.flatMap((row) => row.get(entry) ?? [])
    return `${cells.filter(({ verdict }) => verdict === "ok").length} of ${cells.length}`
  })
  print("right", ...scores)
}
if (hasStripe)
  for await (const { isRight, text } of playStripe(postgres, bank, hasOnce)) {
    console.log(`\n${isRight ? "ok" : "wrong"}: ${text}`)
    if (!isRight) process.exitCode = 1
  }
