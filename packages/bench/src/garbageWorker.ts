/**
 * One process of `garbage.ts`. Prints how many kilobytes the old generation grows for each run, once the process is warm.
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { GCProfiler, getHeapSpaceStatistics, type HeapSpaceStatistics } from "node:v8"
import { type Way, ways } from "./garbageWays.ts"

const oldBytesIn = (spaces: ReadonlyArray<HeapSpaceStatistics>): number =>
  spaces.find(({ spaceName }) => spaceName === "old_space")!.spaceUsedSize

const oldBytes = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === "old_space")!.space_used_size

const folder = mkdtempSync(join(tmpdir(), "toolscope-garbage-"))
process.on("exit", () => rmSync(folder, { recursive: true }))
const { play, runs } = await ways[process.argv[2] as Way](join(folder, "log.db"))

// compiled code and a young generation that still grows would count too
await play(2 * runs)
const profiler = new GCProfiler()
const before = oldBytes()
profiler.start()
await play(runs)
const freed = profiler
  .stop()
  .statistics.filter(({ gcType }) => gcType !== "Scavenge")
  .map(({ afterGC, beforeGC }) => oldBytesIn(beforeGC.heapSpaceStatistics) - oldBytesIn(afterGC.heapSpaceStatistics))
console.log(freed.reduce((sum, bytes) => sum + bytes, oldBytes() - before) / 1_000 / runs)
process.exit()
