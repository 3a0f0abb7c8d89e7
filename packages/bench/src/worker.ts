/**
 * Runs one contender in its own process, so that its garbage and its compiled code do not affect the others. Measures on request.
 */
import { setImmediate } from "node:timers/promises"
import { answerTo, contender, itemsOf, type Kind, type Name } from "./contenders.ts"

/** Microseconds for each call. */
export interface Sample {
  readonly wall: number
  /** Processor time, including the compiler and the garbage collector. */
  readonly processor: number
}

/** A request to measure `runs` runs with `calls` calls each, or the memory of each of `waiting` waiting calls. */
export type Request = { readonly calls: number; readonly runs: number } | { readonly waiting: number }

const [name, kind] = process.argv.slice(2) as [Name, Kind]
const run = contender(name, kind)

const sampleOf = async (calls: number, runs: number): Promise<Sample> => {
  const items = itemsOf(calls)
  const [used, started] = [process.cpuUsage(), performance.now()]
  for (let i = 0; i < runs; i++) {
    const given = await run(items)
    if (given.length !== calls || JSON.stringify(given.at(-1)) !== JSON.stringify(answerTo(items.at(-1)!)))
      throw new Error(`${name} lost or changed answers: what it measures means nothing`)
  }
  const { system, user } = process.cpuUsage(used)
  return { wall: ((performance.now() - started) * 1_000) / (runs * calls), processor: (system + user) / (runs * calls) }
}

const heap = async (): Promise<number> => {
  // Toolscope starts 1,000 calls in each turn of the event loop
  for (let turn = 0; turn < 1_000; turn++) await setImmediate()
  globalThis.gc!()
  return process.memoryUsage().heapUsed
}

const bytesOf = async (waiting: number): Promise<number> => {
  const items = itemsOf(waiting)
  const before = await heap()
  void contender(name, "never")(items)
  return ((await heap()) - before) / waiting
}

process.on("message", (request: Request) => {
  const measured = "waiting" in request ? bytesOf(request.waiting) : sampleOf(request.calls, request.runs)
  void measured.then((answer) => process.send!(answer))
})
