/**
 * Runs one code mode in its own process. The processor time includes that of its worker threads.
 */
import { type Name, runProgram, type Shape, sumOf } from "./programContenders.ts"
import type { Sample } from "./worker.ts"

const [name, shape] = process.argv.slice(2) as [Name, Shape]

/** Microseconds for each program. */
const sampleOf = async (calls: number, runs: number): Promise<Sample> => {
  const [used, started] = [process.cpuUsage(), performance.now()]
  for (let i = 0; i < runs; i++)
    if ((await runProgram(name, shape, calls)) !== sumOf(calls))
      throw new Error(`${name} lost or changed answers: what it measures means nothing`)
  const { system, user } = process.cpuUsage(used)
  return { wall: ((performance.now() - started) * 1_000) / runs, processor: (system + user) / runs }
}

process.on("message", ({ calls, runs }: { readonly calls: number; readonly runs: number }) => {
  void sampleOf(calls, runs).then((sample) => process.send!(sample))
})
