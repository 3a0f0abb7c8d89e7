/**
 * Code in the log's process reads the SQLite file, which ends the process's POSIX locks on it.
 */
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { execFileSync, spawnSync } from "node:child_process"
import { linkSync, mkdtempSync, readdirSync, readFileSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname } from "node:path"
import { SqliteLog, SqlLog } from "../../src/index.ts"

const newFile = (): string => `${mkdtempSync(`${tmpdir()}/locks-`)}/jobs.db`

const searchFolderOf = (file: string): void => ["", "-wal", "-shm"].forEach((suffix) => readFileSync(file + suffix))

/** Opens and closes the file in another process, which removes the write-ahead log if it sees no other user. */
const countTicksElsewhere = (file: string): number => {
  const script = `const db = new (require("node:sqlite").DatabaseSync)(process.argv[1])
    process.stdout.write(String(db.prepare("SELECT COUNT(*) AS n FROM toolscope_ticks").get().n))
    db.close()`
  return Number(execFileSync(process.execPath, ["--no-warnings", "-e", script, file], { encoding: "utf8" }))
}

const openStore = (log: SqlLog.SqlLog) =>
  Effect.map(log.open("order"), (opened) => Effect.suspend(() => (opened.append("paid"), opened.flush)))

it.live.runIf(process.platform === "linux")("the log takes its lock again, and keeps its limit of size", () =>
  Effect.gen(function* () {
    const file = newFile()
    const log = yield* SqliteLog.make(file, { maxBytes: 1_000_000 })
    const store = yield* openStore(log)
    for (const ticks of [1, 2, 3]) {
      searchFolderOf(file)
      yield* store
      assert.strictEqual(countTicksElsewhere(file), ticks)
    }
    const large = yield* log.open("large")
    large.append("x".repeat(2_000_000))
    assert.strictEqual((yield* Effect.flip(large.flush)).reason._tag, "Full")
  })
)

it.live("taking the lock again keeps the write-ahead log, which a process without its lock may still use", () =>
  Effect.gen(function* () {
    const file = newFile()
    const store = yield* openStore(yield* SqliteLog.make(file))
    yield* store
    linkSync(`${file}-wal`, `${file}-link`)
    searchFolderOf(file)
    yield* store
    assert.strictEqual(statSync(`${file}-link`).nlink, 2)
  })
)

it.live("a relative path names the same file after the process has changed its folder", () =>
  Effect.gen(function* () {
    const [file, otherFolder, firstFolder] = [newFile(), dirname(newFile()), process.cwd()]
    yield* Effect.addFinalizer(() => Effect.sync(() => process.chdir(firstFolder)))
    process.chdir(dirname(file))
    const store = yield* openStore(yield* SqliteLog.make("jobs.db"))
    process.chdir(otherFolder)
    searchFolderOf(file)
    yield* store
    assert.deepStrictEqual([countTicksElsewhere(file), readdirSync(otherFolder)], [1, []])
  })
)

it.live("a log that has lost its write-ahead log leaves the next one in place when it closes", () =>
  Effect.gen(function* () {
    const file = newFile()
    const commitAndDie = `new (require("node:sqlite").DatabaseSync)(process.argv[1]).exec("DELETE FROM toolscope_ticks")
      process.kill(process.pid, "SIGKILL")`
    yield* Effect.scoped(
      Effect.gen(function* () {
        yield* yield* openStore(yield* SqliteLog.make(file))
        searchFolderOf(file)
        assert.strictEqual(countTicksElsewhere(file), 1)
        spawnSync(process.execPath, ["-e", commitAndDie, file])
      })
    )
    assert.strictEqual(countTicksElsewhere(file), 0)
  })
)

const withOwnClient = (filename: string) =>
  Effect.flatMap(Layer.build(SqliteClient.layer({ filename })), (client) =>
    Effect.provideContext(SqlLog.make(), client)
  )

for (const [name, openLog] of Object.entries({ SqliteLog: SqliteLog.make, "an own client": withOwnClient }))
  it.live(`${name} confirms nothing once another process has removed the write-ahead log`, () =>
    Effect.gen(function* () {
      const file = newFile()
      yield* Effect.scoped(
        Effect.gen(function* () {
          const log = yield* openLog(file)
          const store = yield* openStore(log)
          yield* store
          searchFolderOf(file)
          countTicksElsewhere(file)
          for (const write of [store, Effect.asVoid(log.open("other"))])
            assert.include((yield* Effect.flip(write)).message, "has removed the write-ahead log")
        })
      )
      assert.deepStrictEqual(yield* (yield* openLog(file)).read("order"), ["paid"])
    })
  )
