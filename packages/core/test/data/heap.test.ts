/**
 * The limit of the heap, as each runtime tells it, and the caches that follow it.
 */
import { assert, it } from "@effect/vitest"
import { findHeap, type NodeProcess, scaleToHeap } from "../../src/internal/data/heap.ts"

const megabyte = 2 ** 20

const nodeWith = (wholeMegabytes: number, fields: NodeProcess = {}, resourceLimits: object = {}): NodeProcess => ({
  getBuiltinModule: () => ({
    resourceLimits,
    getHeapStatistics: () => ({ heap_size_limit: wholeMegabytes * megabyte }),
    getHeapSpaceStatistics: () =>
      ["new_space", "new_large_object_space", "old_space", "large_object_space"].map((space_name) => ({
        space_name,
        space_used_size: 10 * megabyte
      }))
  }),
  ...fields
})

const refuse = (): never => {
  throw new Error("not implemented")
}

it.each<readonly [string, NodeProcess | undefined, number]>([
  ["Node on a large machine", nodeWith(4_288), 2_048],
  ["Node with 2 GB and a small young generation", nodeWith(2_096), 2_048],
  ["Node in a container of 1 GB", nodeWith(560), 512],
  ["a flag for the old generation", nodeWith(288, { execArgv: ["--max-old-space-size=96"] }), 96],
  ["that flag in NODE_OPTIONS", nodeWith(288, { env: { NODE_OPTIONS: "--no-warnings --max_old_space_size=96" } }), 96],
  [
    "that flag in both places",
    nodeWith(320, { env: { NODE_OPTIONS: "--max-old-space-size=96" }, execArgv: ["--max-old-space-size=128"] }),
    128
  ],
  ["both flags", nodeWith(640, { execArgv: ["--max-old-space-size=256", "--max-semi-space-size=128"] }), 256],
  [
    "a low flag that dotenv has set after the start",
    nodeWith(4_288, { env: { NODE_OPTIONS: "--max-old-space-size=256" } }),
    2_048
  ],
  [
    "a high flag that dotenv has set after the start",
    nodeWith(560, { env: { NODE_OPTIONS: "--max-old-space-size=4096" } }),
    512
  ],
  ["a flag for the young generation", nodeWith(448, { execArgv: ["--max-semi-space-size=64"] }), 256],
  ["a worker thread with limits", nodeWith(112, {}, { maxYoungGenerationSizeMb: 48 }), 64],
  ["a browser", undefined, 2_048],
  ["a bundler's stand-in for process", { env: {} }, 2_048],
  ["a runtime whose module throws", { getBuiltinModule: refuse }, 2_048],
  ["a runtime that reports no limit", nodeWith(0), 2_048],
  ["Bun", nodeWith(200, { versions: { bun: "1.3.0" } }), 2_048],
  ["Deno", nodeWith(200, { versions: { deno: "2.5.0" } }), 2_048]
])("a cache of 2,048 entries follows the heap of %s", (_, process, expected) => {
  assert.strictEqual(scaleToHeap(2_048, findHeap(process)), expected)
})

it("the young generation does not count as used", () => {
  const heap = findHeap(nodeWith(288, { execArgv: ["--max-old-space-size=96"] }))
  assert.strictEqual(heap.readFreeBytes(), 76 * megabyte)
})
