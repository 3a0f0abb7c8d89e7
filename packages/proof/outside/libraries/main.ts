/**
 * `npm run outside libraries -- [--ways everyRace,fast-check] [--only PATTERN] [--seed N] [--reports]` looks for the fixed bugs of published
 * packages. Fails if a sweep raises a false alarm, or misses a bug that it is known to find.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { parseArgs } from "node:util"
import { installPinned } from "../../../eval/peers/install.ts"
import type { Cell } from "./cell.ts"
import { frameworks } from "./frameworks.ts"
import { utilities } from "./utilities.ts"
import { ways } from "./ways.ts"

const { values } = parseArgs({
  options: {
    ways: { type: "string", default: Object.keys(ways).join() },
    only: { type: "string", default: "" },
    seed: { type: "string", default: "0" },
    reports: { type: "boolean", default: false }
  }
})
const chosen = values.ways.split(",")
const only = new RegExp(values.only)
const subjects = [...utilities, ...frameworks].filter(({ library }) => only.test(library))
if (subjects.length === 0 && !only.test("effect")) throw new Error(`no library matches --only ${values.only}`)
if (!Number.isInteger(Number(values.seed))) throw new Error(`--seed must be a whole number, got ${values.seed}`)
if (!chosen.every((way) => Object.hasOwn(ways, way)))
  throw new Error(`--ways must be among ${Object.keys(ways).join()}, got ${values.ways}`)
installPinned(new URL("pinned/", import.meta.url), "the libraries")

const knownMisses: Readonly<Record<string, RegExp>> = {
  everyRace: /pg-pool|tarn|lru-cache 11.2.2/,
  depth2: /pg-pool|tarn/
}

const runCell = (way: string, bug: string, version: string): Promise<Cell> =>
  new Promise((resolve, reject) => {
    const execArgv = values.reports ? [] : ["--no-warnings"]
    fork(new URL("cell.ts", import.meta.url), [way, bug, version, values.seed], { execArgv })
      .on("message", (cell) => resolve(cell as Cell))
      .on("close", () => reject(new Error(`${way} gave no result for ${version}: ${bug}`)))
  })

const printRow = (cells: ReadonlyArray<string | number>): void => console.log(`| ${cells.join(" | ")} |`)

const columns = chosen.map((way) => ({ way, verdicts: [] as Array<string>, seconds: [] as Array<number> }))
printRow(["library", "bug", ...chosen])
printRow(Array.from({ length: chosen.length + 2 }, () => "---"))
for (const { bug, buggy, fixed, library } of subjects) {
  const name = `${library} ${buggy}`
  for (const { seconds, verdicts, way } of columns) {
    const before = await runCell(way, bug, buggy)
    const after = await runCell(way, bug, fixed)
    const isMiss = before.report === undefined
    const isAlarm = after.report !== undefined
    verdicts.push(isAlarm ? "false alarm" : isMiss ? "" : "found")
    seconds.push(after.cpuSeconds)
    if (values.reports)
      console.error(`${way} on ${name}, after ${before.cpuSeconds.toFixed(1)} s of CPU: ${before.report ?? "passed"}`)
    if (isAlarm) console.error(`${way} on ${library} ${fixed}: ${after.report}`)
    const isNewMiss = isMiss && knownMisses[way]?.test(name) === false
    if (isNewMiss || (isAlarm && way in knownMisses)) process.exitCode = 1
  }
  printRow([name, bug, ...columns.map(({ verdicts }) => verdicts.at(-1)!)])
}
for (const verdict of ["found", "false alarm"])
  printRow([verdict, "", ...columns.map(({ verdicts }) => verdicts.filter((one) => one === verdict).length)])
const medianOf = (all: ReadonlyArray<number>): number => all.toSorted((a, b) => a - b)[all.length >> 1] ?? 0
printRow(["median CPU of a pass", "", ...columns.map(({ seconds }) => `${medianOf(seconds).toFixed(1)} s`)])

if (only.test("effect")) {
  const execArgv = ["--import", new URL("pinned/useEffect.mjs", import.meta.url).href]
  const [code] = await once(fork(new URL("effect.ts", import.meta.url), { execArgv }), "exit")
  if (code !== 0) process.exitCode = 1
}
