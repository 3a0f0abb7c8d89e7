/**
 * `npm run bench features [-- --only TEXT] [-- --scale 5] [-- --json]` checks that the cost of each feature grows linearly, through each
 * interface. Compares the CPU time of one item at a usual size with that at ten times the size. Exits with 1 if a ratio is over its limit.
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

const { values: flags } = parseArgs({
  options: {
    scale: { type: "string", default: "1" },
    only: { type: "string", multiple: true, default: [""] },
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
if (features.length === 0) refuse(`--only matches no feature: try "plan:", "job:" or "Program:"`)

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
if (!flags.json)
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

if (flags.json) output.log(JSON.stringify({ node: process.version, limit, rows }, null, 2))
if (rows.some(({ ratio }) => ratio > limit)) process.exitCode = 1
