/**
 * Measures programs of code mode beside `@ai-sdk/code-mode`, warm, in the same rounds.
 */
import { fork } from "node:child_process"
import { fileURLToPath } from "node:url"
import { ask } from "./children.ts"
import { measure, ratio, spread, type Spread } from "./measure.ts"
import { names, type Shape, shapes } from "./programContenders.ts"
import type { Check } from "./result.ts"
import type { Sample } from "./worker.ts"

export interface ProgramRow {
  readonly shape: Shape
  readonly calls: number
  /** Median microseconds for each program. */
  readonly ours: Sample
  readonly theirs: Sample
  /** Ours divided by theirs. */
  readonly wall: Spread
  readonly processor: Spread
}

const sizes = [5, 100, 10_000]
const worker = fileURLToPath(new URL("./programWorker.ts", import.meta.url))

const medianOf = (samples: ReadonlyArray<Sample>): Sample => ({
  wall: spread(samples.map(({ wall }) => wall)).median,
  processor: spread(samples.map(({ processor }) => processor)).median
})

export const measurePrograms = async (isQuick: boolean): Promise<ReadonlyArray<ProgramRow>> => {
  const rows: Array<ProgramRow> = []
  for (const shape of shapes) {
    const children = names.map((name) => ({ name, child: fork(worker, [name, shape]) }))
    try {
      for (const calls of sizes) {
        console.error(`programs, ${shape}, ${calls.toLocaleString("en")} calls`)
        const isLarge = calls > 1_000
        const runs = Math.ceil(200 / (calls + 15))
        const tasks = children.map(({ child, name }) => ({ name, sample: () => ask<Sample>(child, { calls, runs }) }))
        const rounds = isLarge ? (isQuick ? 1 : 3) : isQuick ? 5 : 15
        // the smaller programs have warmed both up for the largest
        const [theirs, ours] = await measure(tasks, rounds, isLarge ? 0 : 3)
        rows.push({
          shape,
          calls,
          ours: medianOf(ours!.samples),
          theirs: medianOf(theirs!.samples),
          wall: ratio(ours!, theirs!),
          processor: ratio(ours!, theirs!, "processor")
        })
      }
    } finally {
      for (const { child } of children) child.kill()
    }
  }
  return rows
}

/** A call among the most may cost 1.5 times a call among the next fewer. The handlers answer at once, so the ratio to the peer is only reported. */
export const checksOfPrograms = (rows: ReadonlyArray<ProgramRow>): ReadonlyArray<Check> =>
  shapes.map((shape) => {
    const own = rows.filter((row) => row.shape === shape)
    const [fewer, most] = own.slice(-2).map(({ calls, ours }) => ours.processor / calls)
    const [measured, limit] = [most! / fewer!, 1.5]
    const name = `program, ${shape}: a call in the largest program, beside one in the next`
    return { name, measured, limit, ok: measured <= limit }
  })

const millis = (micros: number): string =>
  micros < 100_000 ? (micros / 1_000).toFixed(1) : Math.round(micros / 1_000).toLocaleString("en")
export const times = ({ high, low, median }: Spread): string =>
  `${median.toFixed(2)} (${low.toFixed(2)}-${high.toFixed(2)})`

export const tableOfPrograms = (rows: ReadonlyArray<ProgramRow>): string =>
  [
    "| program | calls | peer, ms of CPU | Toolscope, ms of CPU | ratio of CPU time | ratio of wall time |",
    "| --- | ---: | ---: | ---: | ---: | ---: |",
    ...rows.map(({ calls, ours, processor, shape, theirs, wall }) => {
      const cells = [millis(theirs.processor), millis(ours.processor), times(processor), times(wall)]
      return `| ${[shape, calls.toLocaleString("en"), ...cells].join(" | ")} |`
    })
  ].join("\n")
