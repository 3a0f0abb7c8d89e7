/**
 * `npm run bench features [-- --only TEXT] [-- --scale 5] [-- --json]` checks that the cost of each feature grows linearly, through each
 * interface. Compares the CPU time of one item at a usual size with that at ten times the size. Exits with 1 if a ratio is over its limit.
 *
 * The rows `service:` instead compare the time of one request beside 100 and beside 100,000 stored jobs. They use SQLite, or the
 * server of `-- --postgres URL`.
 */
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import { Console } from "node:console"
import { parseArgs } from "node:util"
import type { Feature } from "./features/feature.ts"
import { jobFeatures, programFeatures } from "./features/jobs.ts"
import { modelFeatures } from "./features/models.ts"
import { planFeatures } from "./features/plans.ts"
import { promiseFeatures } from "./features/promises.ts"
import { measureService } from "./features/service.ts"

const { values: flags } = parseArgs({
  options: {
    scale: { type: "string", default: "1" },
    only: { type: "string", multiple: true, default: [""] },
    postgres: { type: "string" },
    json: { type: "boolean", default: false }
  }
})

const refuse = (message: string): never => {
  console.error(message)
  process.exit(2)
}

const scale = Number(flags.scale)
if (!(scale > 0 && scale < Infinity)) refuse(`--scale must be a positive number, such as 5, got ${flags.scale}`)

const features = [...planFeatures, ...jobFeatures, ...promiseFeatures, ...programFeatures, ...modelFeatures].filter(
  ({ name }) => flags.only.some((text) => name.includes(text))
)
const hasService = flags.only.some((text) => "service:".includes(text))
if (features.length === 0 && !hasService)
  refuse(`--only matches no feature: try "plan:", "job:", "Program:" or "service:"`)

/** Quadratic time would give 10. Caches and the garbage collector account for up to 2. */
const limit = 3

/** Microseconds of CPU for each of `n` items. Other programs and the waits of a feature hardly disturb that. */
const measureCost = ({ prepare }: Feature, n: number): Promise<number> =>
  Effect.gen(function* () {
    const work = yield* prepare(n)
    const before = process.threadCpuUsage()
    yield* work
    const { system, user } = process.threadCpuUsage(before)
    return (system + user) / n
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "None"), Effect.runPromise)

// The adapters warn through the global console, which would mix their lines with the table.
const output = console
globalThis.console = new Console(process.stderr)

const rows = []
if (!flags.json && features.length > 0)
  output.log("| feature | size | µs per item | at ten times the size | ratio |\n| --- | ---: | ---: | ---: | ---: |")
for (const feature of features) {
  // some plans need an even number of calls
  const size = 2 * Math.ceil((feature.usualSize * scale) / 2)
  await measureCost(feature, size)
  // the first rounds still compile code, which would hide a steep growth
  const small = Math.min(await measureCost(feature, size), await measureCost(feature, size))
  const large = await measureCost(feature, 10 * size)
  const { name } = feature
  const ratio = large / small
  rows.push({ name, size, small, large, ratio })
  const verdict = ratio > limit ? " OVER" : ""
  if (!flags.json)
    output.log(`| ${name} | ${size} | ${small.toFixed(0)} | ${large.toFixed(0)} | ${ratio.toFixed(1)}${verdict} |`)
}

const measureBeside = (jobCount: number): Promise<ReadonlyMap<string, number>> =>
  measureService(jobCount, flags.postgres).pipe(
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.runPromise
  )

/** Requests of a few milliseconds vary by more than the limit. */
const noiseMillis = 10

const [few, many] = hasService ? [await measureBeside(100), await measureBeside(100_000)] : []
const service = Array.from(few ?? [], ([name, small]) => {
  const large = many!.get(name)!
  return { name: `service: ${name}`, small, large, isOver: large > limit * small + noiseMillis }
})
if (hasService && !flags.json) {
  output.log("\n| request | ms beside 100 jobs | beside 100,000 |\n| --- | ---: | ---: |")
  for (const { isOver, large, name, small } of service)
    output.log(`| ${name} | ${small.toFixed(1)} | ${large.toFixed(1)}${isOver ? " OVER" : ""} |`)
}

if (flags.json) output.log(JSON.stringify({ node: process.version, limit, rows, service }, null, 2))
if (rows.some(({ ratio }) => ratio > limit) || service.some(({ isOver }) => isOver)) process.exitCode = 1
