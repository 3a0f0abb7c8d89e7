/**
 * Measures the garbage that a finished run leaves in the old generation, which only a full collection frees. One pattern anywhere on its
 * path can keep a whole run there: see "Garbage" in docs/contributing/development.md.
 */
import { execFileSync } from "node:child_process"
import type { Way } from "./garbageWays.ts"
import type { Check } from "./result.ts"

export interface GarbageRow {
  readonly way: Way
  readonly oldKilobytes: number
}

const titles: Record<Way, string> = {
  job: "a job",
  limitedJob: "a job under Agent.withLimits",
  agent: "an agent without a log",
  adapter: "a step of the AI SDK with the adapter",
  chat: "a message of createChats"
}

const mostKilobytesOfJob = 30

const worker = new URL("./garbageWorker.ts", import.meta.url).pathname

/** Each way has a process of its own. */
export const measureGarbage = (isQuick: boolean): ReadonlyArray<GarbageRow> =>
  (isQuick ? (["job"] as const) : (Object.keys(titles) as ReadonlyArray<Way>)).map((way) => {
    console.error(`old garbage of ${titles[way]}`)
    const printed = execFileSync(process.execPath, [...process.execArgv, "--no-warnings", worker, way])
    return { way, oldKilobytes: Number(printed) }
  })

export const checksOfGarbage = (rows: ReadonlyArray<GarbageRow>): ReadonlyArray<Check> =>
  rows
    .filter(({ way }) => way === "job")
    .map(({ oldKilobytes: measured, way }) => ({
      name: `kB of old garbage for ${titles[way]}`,
      measured,
      limit: mostKilobytesOfJob,
      ok: measured <= mostKilobytesOfJob
    }))

export const tableOfGarbage = (rows: ReadonlyArray<GarbageRow>): string =>
  [
    "| a finished run | old garbage |",
    "| --- | ---: |",
    ...rows.map(({ oldKilobytes, way }) => `| ${titles[way]} | ${oldKilobytes.toFixed(0)} kB |`)
  ].join("\n")
