import { assert, it, onTestFinished } from "@effect/vitest"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

it.effect("leaves nothing of a deleted session in the files of a log that a server keeps open", () =>
  Effect.gen(function* () {
    const folder = mkdtempSync(join(tmpdir(), "compact-"))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const server = yield* SqliteLog.make(join(folder, "log.db"))
    for (const name of ["deleted", "kept"]) {
      const session = yield* server.open(name)
      session.append(`address of ${name}`)
      yield* session.flush
    }
    yield* Effect.gen(function* () {
      const command = yield* SqliteLog.make(join(folder, "log.db"))
      yield* command.remove("deleted")
      yield* command.compact
    }).pipe(Effect.scoped)
    const bytes = Buffer.concat(readdirSync(folder).map((name) => readFileSync(join(folder, name))))
    assert.deepStrictEqual([bytes.includes("address of deleted"), bytes.includes("address of kept")], [false, true])
  })
)
