// An installation stops halfway. Its folder exists, so every later start takes it as complete.
import { Effect, Semaphore } from "effect"
import assert from "node:assert/strict"
import fs from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

const disk = (call) => Effect.uninterruptible(Effect.promise(call))
const scratch = Effect.acquireRelease(disk(() => fs.mkdtemp(join(tmpdir(), "blind-"))), (folder) => disk(() => fs.rm(folder, { recursive: true })))
const exists = (path) => disk(() => fs.access(path).then(() => true, () => false))

export const make = Effect.fnUntraced(function* (fixed, io) {
  const root = yield* scratch
  const modules = join(root, "modules")
  const receipt = join(root, "receipt")
  const lock = yield* Semaphore.make(1)
  const install = Effect.gen(function* () {
    if (yield* exists(fixed ? receipt : modules)) return // here
    yield* disk(() => fs.mkdir(modules, { recursive: true })) // here
    for (const name of ["parser", "store"]) {
      yield* io // here
      yield* disk(() => fs.writeFile(join(modules, name), name))
    }
    if (fixed) yield* disk(() => fs.writeFile(receipt, ""))
  })
  return { start: Effect.andThen(lock.withPermit(install), disk(() => fs.readdir(modules))) }
})

export const test = (plugin) => ({
  actors: { first: plugin.start, second: plugin.start },
  check: function* (done) {
    for (const loaded of [...Object.values(done), yield* plugin.start]) assert.deepEqual(loaded.toSorted(), ["parser", "store"])
  }
})
