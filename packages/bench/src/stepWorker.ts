/**
 * Runs one agent in its own process, so that the processor time includes neither the model nor another contender.
 */
import { setTimeout as sleep } from "node:timers/promises"
import type { Script } from "./modelServer.ts"
import { contenders, type Name } from "./stepContenders.ts"
import type { Sample } from "./worker.ts"

export interface StepRequest {
  readonly script: Script
  readonly runs: number
}

const [name, url] = process.argv.slice(2) as [Name, string]

/** When each call of the current step has answered. */
let answers: Array<number> = []
const step = contenders[name](url, async ({ millis }) => {
  if (millis > 0) await sleep(millis)
  answers.push(performance.now())
  return "a page"
})

/** Microseconds for each step. `wall` ends with the last result of a tool. */
const sampleOf = async ({ runs, script }: StepRequest): Promise<Sample> => {
  const used = process.cpuUsage()
  let wall = 0
  for (let i = 0; i < runs; i++) {
    answers = []
    const started = performance.now()
    await step(JSON.stringify(script))
    if (answers.length !== script.waits.length)
      throw new Error(`${name} ran ${answers.length} of ${script.waits.length} calls: what it measures means nothing`)
    wall += answers.at(-1)! - started
  }
  const { system, user } = process.cpuUsage(used)
  return { wall: (wall * 1_000) / runs, processor: (system + user) / runs }
}

process.on("message", (request: StepRequest) => {
  void sampleOf(request).then((sample) => process.send!(sample))
})
process.on("disconnect", () => process.exit())
