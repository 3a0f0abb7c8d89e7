/**
 * `npm run outside races -- [--ways everyRace,it.prop] [--only PATTERN] [--seed N] [--reports]` compares the ways to find a race.
 * Fails if `everyRace` misses a bug that needs only one change, or raises a false alarm.
 */
import { parseArgs } from "node:util"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { loadSubjects, type Subject } from "./subject.ts"
import { ways } from "./ways.ts"

const { values } = parseArgs({
  options: {
    ways: { type: "string", default: Object.keys(ways).join() },
    only: { type: "string", default: "" },
    seed: { type: "string", default: "0" },
    reports: { type: "boolean", default: false }
  }
})
const seed = Number(values.seed)
const chosen = values.ways.split(",")
const subjects = await loadSubjects(new RegExp(values.only))
if (subjects.length === 0) throw new Error(`no subject matches --only ${values.only}`)
if (!Number.isInteger(seed)) throw new Error(`--seed must be a whole number, got ${values.seed}`)
if (!chosen.every((way) => Object.hasOwn(ways, way)))
  throw new Error(`--ways must be among ${Object.keys(ways).join()}, got ${values.ways}`)

const needsTwoChanges = /refresh-removes-a-newer-value|overdue-load-overwrites-a-newer-one/

interface Result {
  readonly isFound: boolean
  readonly hasLine: boolean
  readonly isAlarm: boolean
  readonly seconds: number
}

const measure = async (way: string, { buggy, fixed, name, places }: Subject): Promise<Result> => {
  const report = await ways[way]!(buggy, seed)
  const began = performance.now()
  const alarm = await ways[way]!(fixed, seed)
  const seconds = (performance.now() - began) / 1_000
  const isNewMiss = report === undefined && !needsTwoChanges.test(name)
  if (way === "everyRace" && (isNewMiss || alarm !== undefined)) process.exitCode = 1
  // the list of events names many lines, so it does not count
  const head = report?.split("\nevents:")[0] ?? ""
  console.log(`${way} ${report === undefined ? "missed" : "found"} ${name}; a pass took ${seconds.toFixed(1)} s`)
  if (values.reports && report !== undefined) console.log(`${report}\n`)
  if (alarm !== undefined) console.log(`on the fixed version: ${alarm}\n`)
  return {
    isFound: report !== undefined,
    hasLine: places.some((place) => head.includes(place)),
    isAlarm: alarm !== undefined,
    seconds
  }
}

const rowOf = (way: string, results: ReadonlyArray<Result>): string => {
  const counts = (["isFound", "hasLine", "isAlarm"] as const).map(
    (key) => results.filter((result) => result[key]).length
  )
  const times = results.map(({ seconds }) => seconds).sort((a, b) => a - b)
  return `| \`${way}\` | ${counts.join(" | ")} | ${times[times.length >> 1]!.toFixed(1)} s | ${times.at(-1)!.toFixed(0)} s |`
}

const rows = [
  `| way | found, of ${subjects.length} | with the line | false alarms | median pass | slowest pass |`,
  `${"| --- ".repeat(6)}|`
]
const postgres = await startPostgres()
try {
  process.env.RACES_POSTGRES = postgres.newDatabase()
  for (const way of chosen) {
    const results: Array<Result> = []
    for (const subject of subjects) results.push(await measure(way, subject))
    rows.push(rowOf(way, results))
  }
  console.log(`\n${rows.join("\n")}`)
} finally {
  await postgres[Symbol.asyncDispose]()
}
// a buggy version may have leaked a server or a timer
process.exit()
