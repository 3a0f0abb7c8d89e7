/**
 * Runs one way on one version of a library, and sends the result to its parent. A buggy version may spoil its process.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { frameworks } from "./frameworks.ts"
import { loadExports } from "./subject.ts"
import { utilities } from "./utilities.ts"
import { ways } from "./ways.ts"

export interface Cell {
  readonly report: string | undefined
  readonly cpuSeconds: number
}

const [way, bug, version, seed] = process.argv.slice(2)
const subject = [...utilities, ...frameworks].find((one) => one.bug === bug)!
const exported = await loadExports(subject, version!)

const before = process.cpuUsage()
const report = await new Promise<string | undefined>((resolve) => {
  // a test runner fails on these too
  process.on("uncaughtException", (error) => resolve(`unhandled: ${String(error)}`))
  ways[way!]!(async (io) => subject.open(exported, io), Number(seed))
    .then(() => sleep(100, undefined))
    .then(resolve, (error: unknown) => resolve(String(error)))
})
const { system, user } = process.cpuUsage(before)
process.send!({ report, cpuSeconds: (system + user) / 1e6 } satisfies Cell, () => process.exit())
