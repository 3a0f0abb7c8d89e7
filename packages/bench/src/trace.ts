/**
 * `npm run bench trace [-- --json]` measures the time to draw a run of 10,000 calls from its journal, compared with the time to read and write
 * the same journal with `JSON`. Then it measures what telemetry costs a program that has no tracer.
 */
import { Contract, Fanout, Journal, Plan } from "@toolscope/core"
import { Chrome, Html, Svg, Trace } from "@toolscope/trace"
import * as Effect from "effect/Effect"
import { parseArgs } from "node:util"
import { ask, start } from "./children.ts"
import { measure, ratio, spread } from "./measure.ts"
import type { Sample } from "./worker.ts"

const { values: flags } = parseArgs({ options: { json: { type: "boolean", default: false } } })
const calls = 10_000

const journal = Journal.memory()
const search = Plan.effect(Effect.sleep(1), Contract.readOnly, { name: "search" })
const run = Fanout.run(Plan.all(Array.from({ length: calls }, () => search)))
await Effect.runPromise(Effect.provideService(run, Journal.Current, journal))
const { events } = journal
const text = JSON.stringify(events)
const draw = (format: { readonly render: (trace: Trace.Trace) => string }) => () =>
  format.render(Trace.make(events)[0]!)

const timed = (name: string, work: () => string) => ({
  name,
  sample: () => {
    const [used, started] = [process.cpuUsage(), performance.now()]
    if (work().length < 1_000) throw new Error(`${name} wrote next to nothing: its time means nothing`)
    const wall = (performance.now() - started) * 1_000
    const { system, user } = process.cpuUsage(used)
    return Promise.resolve({ wall, processor: system + user })
  }
})

const measured = await measure(
  [
    timed("JSON.parse and JSON.stringify", () => JSON.stringify(JSON.parse(text))),
    timed("SVG", draw(Svg)),
    timed("HTML", draw(Html)),
    timed("Chrome", draw(Chrome))
  ],
  15,
  3
)
const rows = measured.map((one) => ({
  name: one.name,
  millis: spread(one.samples.map(({ wall }) => wall / 1_000)).median,
  toJson: ratio(one, measured[0]!)
}))

const taken = `--import=${new URL("./untraced.ts", import.meta.url).href}`
const shipped = { name: "as shipped", child: start("Toolscope", "waits") }
const without = { name: "without telemetry", child: start("Toolscope", "waits", taken) }
// how much two equal processes differ
const again = { name: "without telemetry, again", child: start("Toolscope", "waits", taken) }
const contenders = [without, shipped, again]
const [base, ...others] = await measure(
  contenders.map(({ child, name }) => ({ name, sample: () => ask<Sample>(child, { calls: 1_000, runs: 5 }) })),
  60,
  10
)
for (const { child } of contenders) child.kill()
const telemetry = others.map((one) => ({ name: one.name, toNone: ratio(one, base!, "processor") }))

if (flags.json) console.log(JSON.stringify({ node: process.version, calls, rows, telemetry }, null, 2))
else {
  console.log("| 10,000 calls | ms | compared with JSON |\n| --- | ---: | ---: |")
  for (const { millis, name, toJson } of rows)
    console.log(
      `| ${name} | ${millis.toFixed(0)} | ${toJson.median.toFixed(1)} (${toJson.low.toFixed(1)}-${toJson.high.toFixed(1)}) |`
    )
  console.log("\n| a call without a tracer | processor time, compared with no telemetry |\n| --- | ---: |")
  for (const { name, toNone } of telemetry)
    console.log(`| ${name} | ${toNone.median.toFixed(2)} (${toNone.low.toFixed(2)}-${toNone.high.toFixed(2)}) |`)
}
