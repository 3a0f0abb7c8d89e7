/**
 * Prints the ledgers of the demo. Times are rounded to half seconds, so that the output is the same every time. Colours appear only on a
 * terminal, and never with NO_COLOR.
 */
import { styleText } from "node:util"
import { type Cell, table } from "../table.ts"
import type { Run } from "./planners.ts"
import type { Entry } from "./world.ts"

/** Writes of the old plan that landed after one of the new plan. */
export const late = ({ ledger }: Run): ReadonlyArray<Entry> => {
  const first = ledger.findIndex(({ kind, plan }) => plan === "new" && kind === "write")
  return ledger.slice(first + 1).filter(({ kind, plan }) => plan === "old" && kind === "write")
}

/** The price list after both plans. */
export const inTheEnd = ({ ledger }: Run): string =>
  ledger.findLast(({ kind, what }) => kind === "write" && what.startsWith(list))?.what.slice(list.length) ?? "nothing"

const list = "price list: "

export const print = (runs: ReadonlyArray<Run>): string =>
  [
    "A planner publishes a price of 100. After 0.5 s a result says that the price is 120, so it plans again.",
    "The tools wrote down what they did:",
    "",
    ...runs.flatMap((run) => [...ofRun(run), ""])
  ]
    .map((line) => `${line.trimEnd()}\n`)
    .join("")

const ofRun = (run: Run): ReadonlyArray<string> => {
  const surprises = late(run)
  const rows = run.ledger.map((entry): ReadonlyArray<Cell> => {
    const isLate = surprises.includes(entry)
    return [
      { text: `${(Math.round(entry.at / 500) / 2).toFixed(1)} s` },
      { text: entry.plan },
      { text: entry.what, ...(entry.kind === "note" ? { style: "dim" } : {}) },
      { text: isLate ? "after the new one" : "", style: "red" }
    ]
  })
  const end = inTheEnd(run)
  const said = Object.entries(run.said).map(([id, text]) => [{ text: id.slice(1) }, { text }])
  return [
    styleText("bold", run.planner),
    ...table(["at", "plan", "what", ""], rows).map((line) => `  ${line}`),
    `  in the end the price list says ${styleText(end === "120" ? "green" : "red", end)}`,
    ...(said.length === 0 ? [] : ["", ...table(["old call", "reported by the session"], said).map((l) => `  ${l}`)])
  ]
}
