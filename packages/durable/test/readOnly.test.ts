import { assert, describe, it } from "@effect/vitest"
import type { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { mkdtempSync, readdirSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { SqliteLog } from "../src/index.ts"

const newFolder = () => mkdtempSync(join(tmpdir(), "toolscope-log-"))
const append = (log: Log.Log, tick: string) =>
  Effect.flatMap(log.open("trip"), (opened) => (opened.append(tick), opened.flush))
const appendTo = (file: string, tick: string) => Effect.flatMap(SqliteLog.make(file), (log) => append(log, tick))

/** Windows lets only some accounts make a symbolic link. */
const mayLink = () => {
  try {
    symlinkSync("target", join(newFolder(), "link"))
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EPERM") return false
    throw error
  }
}

describe("a read-only SQLite log", () => {
  it.effect.skipIf(!mayLink())("sees the WAL of a file behind a symbolic link", () =>
    Effect.gen(function* () {
      const folder = newFolder()
      yield* Effect.scoped(appendTo(join(folder, "log.db"), "first"))
      symlinkSync("log.db", join(folder, "link.db"))
      yield* appendTo(join(folder, "link.db"), "second")
      const reader = yield* SqliteLog.make(join(folder, "link.db"), { readOnly: true })
      assert.deepStrictEqual(yield* reader.read("trip"), ["first", "second"])
    })
  )

  it.effect("sees writers that start later, whether they have left or still run", () =>
    Effect.gen(function* () {
      const folder = newFolder()
      const file = join(folder, "log.db")
      writeFileSync(file, "")
      const reader = yield* SqliteLog.make(file, { readOnly: true })
      assert.deepStrictEqual(yield* reader.read("trip"), [])
      const expected: Array<string> = []
      for (const tick of ["a", "b"]) {
        yield* Effect.scoped(appendTo(file, tick))
        expected.push(tick)
        assert.deepStrictEqual(yield* reader.read("trip"), expected)
      }
      assert.deepStrictEqual(readdirSync(folder), ["log.db"])
      yield* appendTo(file, "c")
      assert.deepStrictEqual(yield* reader.read("trip"), ["a", "b", "c"])
    })
  )

  it.effect("names a file that is missing", () =>
    Effect.gen(function* () {
      const file = join(newFolder(), "log.db")
      assert.include((yield* Effect.flip(SqliteLog.make(file, { readOnly: true }))).message, file)
    })
  )
})
