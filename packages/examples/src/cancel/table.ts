/**
 * Prints the results of the demo. Times are rounded to half seconds, so that the output is the same every time. Colours appear only on a
 * terminal, and never with NO_COLOR.
 */
import { styleText } from "node:util"
import { type Cell, table } from "../table.ts"
import type { Run } from "./runners.ts"
import { type Entry, names } from "./world.ts"

/** Effects that landed after the runner had returned. */
export const late = ({ ledger, returned }: Run): ReadonlyArray<Entry> =>
  ledger.filter(({ at, kind }) => kind === "effect" && at > returned)

/** Late effects of which the runner had not warned. */
export const unannounced = (run: Run): ReadonlyArray<Entry> =>
  late(run).filter(({ tool }) => !run.warned.includes(tool))

/** Effects that remain although the whole run failed, and that the runner did not report. */
export const unaccounted = (run: Run): ReadonlyArray<Entry> =>
  run.ledger.filter(
    ({ kind, tool }) =>
      kind === "effect" &&
      !run.ledger.some((other) => other.tool === tool && other.kind === "undo") &&
      !(run.said[tool] ?? "").match(/Unknown|effect /)
  )

export const seconds = (millis: number): string => `${(Math.round(millis / 500) / 2).toFixed(1)} s`

export const print = (runs: ReadonlyArray<Run>): string =>
  [
    "Five tools run in parallel. One fails after 0.5 s, so the other four are no longer needed.",
    "For each runner: what it reported when it returned, and what the tools really did.",
    "",
    ...runs.flatMap((run) => [...ofRun(run), ""]),
    ...summary(runs)
  ]
    .map((line) => `${line.trimEnd()}\n`)
    .join("")

const ofRun = (run: Run): ReadonlyArray<string> => {
  const rows = names.map((name): ReadonlyArray<Cell> => {
    const entries = run.ledger.filter(({ tool }) => tool === name)
    const after = late(run).filter(({ tool }) => tool === name)
    const surprise = unannounced(run).some(({ tool }) => tool === name)
    const times = after.map(({ at }) => seconds(at)).join(", ")
    return [
      { text: name },
      { text: run.said[name] ?? "nothing", ...(run.said[name] === undefined ? { style: "dim" } : {}) },
      { text: happened(entries) },
      after.length === 0
        ? { text: "-", style: "dim" }
        : { text: surprise ? `at ${times}` : `at ${times}, as reported`, style: surprise ? "red" : "yellow" }
    ]
  })
  const head = ["call", "reported", "what happened", "after the return"]
  return [
    styleText("bold", `${run.runner} returned after ${seconds(run.returned)}`),
    ...table(head, rows).map((line) => `  ${line}`)
  ]
}

const happened = (entries: ReadonlyArray<Entry>): string => {
  const counts = new Map<string, number>()
  for (const { what } of entries) counts.set(what, (counts.get(what) ?? 0) + 1)
  return [...counts].map(([what, count]) => (count === 1 ? what : count === 2 ? `${what} twice` : what)).join(", ")
}

const summary = (runs: ReadonlyArray<Run>): ReadonlyArray<string> =>
  table(
    ["runner", "returned after", "changes after that", "unreported among these", "unreported in total"],
    runs.map((run) => [
      { text: run.runner },
      { text: seconds(run.returned) },
      { text: String(late(run).length) },
      count(unannounced(run).length),
      count(unaccounted(run).length)
    ])
  )

const count = (n: number): Cell => ({ text: String(n), style: n === 0 ? "green" : "red" })
