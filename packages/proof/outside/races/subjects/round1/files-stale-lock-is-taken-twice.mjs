// Two callers find the same abandoned lock. The slower one removes the faster one's new lock, and both go in.
import { Effect } from "effect"
import assert from "node:assert/strict"
import fs from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

const disk = (call) => Effect.uninterruptible(Effect.promise(call))
const scratch = Effect.acquireRelease(disk(() => fs.mkdtemp(join(tmpdir(), "blind-"))), (folder) => disk(() => fs.rm(folder, { recursive: true })))
const falseOn = (code) => (error) => (error.code === code ? false : Promise.reject(error))
const create = (path) => disk(() => fs.writeFile(path, "alive", { flag: "wx" }).then(() => true, falseOn("EEXIST")))
const remove = (path) => disk(() => fs.unlink(path).catch(falseOn("ENOENT")))
const holding = (path, take, work) =>
  Effect.acquireUseRelease(take, (held) => (held ? Effect.as(work, "done") : Effect.succeed("busy")), (held) => (held ? remove(path) : Effect.void))

export const make = Effect.fnUntraced(function* (fixed) {
  const lock = join(yield* scratch, "lock")
  const guard = `${lock}.guard`
  yield* disk(() => fs.writeFile(lock, "dead"))
  const clearAbandoned = Effect.gen(function* () {
    const owner = yield* disk(() => fs.readFile(lock, "utf8").catch(falseOn("ENOENT"))) // here
    if (owner === "dead") yield* remove(lock) // here
  })
  const take = Effect.gen(function* () {
    if (yield* create(lock)) return true
    yield* fixed ? holding(guard, create(guard), clearAbandoned) : clearAbandoned // here
    return yield* create(lock)
  })
  return { tryWith: (work) => holding(lock, take, work) }
})

export const test = (lock, io) => {
  let inside = 0
  let most = 0
  const work = Effect.acquireUseRelease(Effect.sync(() => (most = Math.max(most, ++inside))), () => io, () => Effect.sync(() => inside--))
  return {
    actors: { first: lock.tryWith(work), second: lock.tryWith(work) },
    check: function* () {
      assert.equal(yield* lock.tryWith(work), "done")
      assert.equal(most, 1)
    }
  }
}
