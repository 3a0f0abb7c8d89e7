/**
 * Measures the agent beside the AI SDK's `streamText`. Both stream from the same local server.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { ask } from "./children.ts"
import { measure, ratio, spread, type Spread } from "./measure.ts"
import type { Script } from "./modelServer.ts"
import type { Name } from "./stepContenders.ts"
import type { Sample } from "./worker.ts"

/** The median milliseconds of CPU for a whole step. */
export interface StepRow {
  readonly calls: number
  readonly sdk: number
  readonly agent: number
  readonly ratio: Spread
}

/** The median milliseconds from the request to the last result. */
export interface WaitRow extends Record<Name, number> {
  readonly order: string
}

export type Run = (name: Name, script: Script, runs: number) => Promise<Sample>

/** Starts the server and a process for each contender, and ends them afterwards. */
export const withContenders = async <A>(names: ReadonlyArray<Name>, use: (run: Run) => Promise<A>): Promise<A> => {
  const server = fork(new URL("./modelServer.ts", import.meta.url))
  const [url] = (await once(server, "message")) as [string]
  const children = new Map(names.map((name) => [name, fork(new URL("./stepWorker.ts", import.meta.url), [name, url])]))
  try {
    return await use((name, script, runs) => ask<Sample>(children.get(name)!, { script, runs }))
  } finally {
    for (const child of [...children.values(), server]) child.kill()
  }
}

const medianMillis = (samples: ReadonlyArray<Sample>, time: keyof Sample): number =>
  spread(samples.map((sample) => sample[time])).median / 1_000

const pair = ["sdk", "agent"] as const

export const measureSteps = (isQuick: boolean): Promise<ReadonlyArray<StepRow>> =>
  withContenders(pair, async (run) => {
    const rows: Array<StepRow> = []
    for (const calls of [5, 100]) {
      console.error(`agents, ${calls} calls over HTTP`)
      const script = { words: 200, waits: Array.from({ length: calls }, () => 0), pause: 1 }
      // without pauses, the compilers see many steps in little time
      const warmUps = Math.ceil((isQuick ? 200 : 4_000) / (calls + 15))
      await Promise.all(pair.map((name) => run(name, { ...script, pause: 0 }, warmUps)))
      const tasks = pair.map((name) => ({ name, sample: () => run(name, script, calls > 5 ? 1 : 3) }))
      const [sdk, agent] = await measure(tasks, isQuick ? 3 : 21, isQuick ? 0 : 2)
      rows.push({
        calls,
        sdk: medianMillis(sdk!.samples, "processor"),
        agent: medianMillis(agent!.samples, "processor"),
        ratio: ratio(agent!, sdk!, "processor")
      })
    }
    return rows
  })

const trio = ["sdk", "agent", "early"] as const

const orders = {
  "slowest first": [1_500, 1_100, 800, 500, 200],
  mixed: [800, 200, 1_500, 500, 1_100],
  "slowest last": [200, 500, 800, 1_100, 1_500]
}

/** The model streams five reads over two seconds. The contenders mostly wait, so they run at the same time. */
export const measureWaits = (isQuick: boolean): Promise<ReadonlyArray<WaitRow>> =>
  withContenders(trio, async (run) => {
    console.error("agents, the wait for five reads")
    await Promise.all(trio.map((name) => run(name, { words: 0, waits: [1, 1, 1, 1, 1], pause: 1 }, 10)))
    const rows: Array<WaitRow> = []
    for (const [order, waits] of Object.entries(orders)) {
      const waitOf = async (name: Name): Promise<number> => {
        const task = { name, sample: () => run(name, { words: 0, waits, pause: 100 }, 1) }
        const [only] = await measure([task], isQuick ? 1 : 3, 0)
        return medianMillis(only!.samples, "wall")
      }
      const [sdk, agent, early] = await Promise.all([waitOf("sdk"), waitOf("agent"), waitOf("early")])
      rows.push({ order, sdk, agent, early })
    }
    return rows
  })
