/**
 * `npm run bench finishing -- --rounds 9`: a `Program` beside `effect/workflow` on its cluster engine and beside DBOS.
 *
 * Each contender has a process and a database of its own, on one PostgreSQL with `fsync` on. They take turns within each round, so that
 * the load of the machine meets them alike. With `--statements`, it lists the statements of each measurement.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { parseArgs } from "node:util"
import { startPostgresWith } from "../../durable/test/postgres.ts"
import { installPinned } from "../../eval/peers/install.ts"
import type { Measurement, Sample, Way } from "./finishingWorker.ts"

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "9" }, statements: { type: "boolean", default: false } }
})
/** The times of all three contenders fall for some hundred jobs, until Node has compiled their code. */
const warmUpRounds = 8
const names: Readonly<Record<Way, string>> = { program: "a `Program`", workflow: "`effect/workflow`", dbos: "DBOS" }
const titles: Readonly<Record<Measurement, string>> = {
  one: "one job of five calls",
  many: "32 such jobs at once",
  answer: "from an answer to the next call"
}

const median = (numbers: ReadonlyArray<number>): number => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? NaN

installPinned(new URL("peer/", import.meta.url), "DBOS")
await using postgres = await startPostgresWith(["fsync=on", "shared_preload_libraries=pg_stat_statements"])
const statistics = postgres.newDatabase()
postgres.query(statistics, "CREATE EXTENSION pg_stat_statements")

const startContender = async (way: Way) => {
  const url = postgres.newDatabase()
  const child = fork(new URL("finishingWorker.ts", import.meta.url), [way, url])
  const failIfEnded = (code: number | null) => {
    throw new Error(`the process of ${way} has ended with ${code}`)
  }
  child.once("exit", failIfEnded)
  await once(child, "message")
  const ownRows = `FROM pg_stat_statements JOIN pg_database ON oid = dbid WHERE datname = '${new URL(url).pathname.slice(1)}'`
  const takeSample = async (measurement: Measurement): Promise<Sample> => {
    child.send(measurement)
    return (await once(child, "message"))[0]
  }
  const warmUp = async (): Promise<void> => {
    for (let round = 0; round < warmUpRounds; round++) await takeSample("one").then(() => takeSample("many"))
    await takeSample("answer")
  }
  const end = (): Promise<unknown> => {
    child.off("exit", failIfEnded).disconnect()
    return once(child, "exit")
  }
  const measure = async (measurement: Measurement, listsStatements: boolean) => {
    postgres.query(statistics, "SELECT pg_stat_statements_reset()")
    const { jobs, millis } = await takeSample(measurement)
    const list = `SELECT calls, round(total_exec_time), left(regexp_replace(query, '\\s+', ' ', 'g'), 170) ${ownRows} ORDER BY 1 DESC`
    if (listsStatements) console.error(`\n${way}, ${measurement}, ${jobs} jobs\n${postgres.query(statistics, list)}`)
    const statements = Number(postgres.query(statistics, `SELECT sum(calls) ${ownRows}`)) / jobs
    return { way, measurement, millis: median(millis), statements }
  }
  return { end, measure, warmUp }
}

const ways = Object.keys(names) as ReadonlyArray<Way>
const measurements = Object.keys(titles) as ReadonlyArray<Measurement>
const contenders = await Promise.all(ways.map(startContender))
const results: Array<Awaited<ReturnType<(typeof contenders)[number]["measure"]>>> = []
for (const { warmUp } of contenders) await warmUp()
for (let round = 0; round < Number(values.rounds); round++) {
  const first = round % contenders.length
  for (const measurement of measurements)
    for (const { measure } of [...contenders.slice(first), ...contenders.slice(0, first)]) {
      results.push(await measure(measurement, values.statements && round === 0))
    }
}
await Promise.all(contenders.map(({ end }) => end()))

const select = (way: Way, measurement: Measurement, field: "millis" | "statements"): ReadonlyArray<number> =>
  results.filter((result) => result.way === way && result.measurement === measurement).map((result) => result[field])
const printRow = (cells: ReadonlyArray<string>): void => console.log(`| ${cells.join(" | ")} |`)

printRow(["", ...Object.values(names), "ratio to the better peer"])
printRow(["---", ...ways.map(() => "---:"), "---:"])
for (const measurement of measurements) {
  const timesOf = (way: Way) => select(way, measurement, "millis")
  const peerTimes = timesOf(median(timesOf("dbos")) < median(timesOf("workflow")) ? "dbos" : "workflow")
  const ratios = timesOf("program").map((millis, round) => millis / (peerTimes[round] ?? NaN))
  const [middle, least, most] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((ratio) =>
    ratio.toFixed(2)
  )
  printRow([
    titles[measurement],
    ...ways.map((way) => `${median(timesOf(way)).toFixed(1)} ms`),
    `${middle} (${least}-${most})`
  ])
}
for (const [measurement, title] of [
  ["one", "statements for one job"],
  ["many", "the same, among 32"]
] as const)
  printRow([title, ...ways.map((way) => median(select(way, measurement, "statements")).toFixed(0)), ""])
