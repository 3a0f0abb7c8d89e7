/**
 * Plays stories on SQLite, in the virtual time of the test.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { SqlLog } from "@toolscope/durable"
import { Effect } from "effect"
import { DatabaseSync } from "node:sqlite"
import { assert, vi } from "vitest"
import { play, type Result } from "./play.ts"
import { run } from "./shop.ts"

export const playOnSqlite = (story: string): Promise<Result> => {
  const exec = vi.spyOn(DatabaseSync.prototype, "exec")
  const played = Effect.gen(function* () {
    // the clock of the database decides when a process counts as dead
    ;(exec.mock.contexts[0] as DatabaseSync).function("unixepoch", () => BigInt(Math.floor(Date.now() / 1_000)))
    exec.mockRestore()
    const logs = yield* Effect.all([SqlLog.make(), SqlLog.make()])
    return yield* Effect.promise(() => play(story, logs))
  })
  return run(Effect.provide(played, SqliteClient.layer({ filename: ":memory:" })))
}

export const assertWhole = async (stories: ReadonlyArray<string>): Promise<void> => {
  const faults: Array<string> = []
  for (const story of stories) faults.push(...(await playOnSqlite(story)).faults)
  assert(faults.length === 0, `${faults.length} of ${stories.length} stories end wrong:\n${faults.join("\n")}`)
}
