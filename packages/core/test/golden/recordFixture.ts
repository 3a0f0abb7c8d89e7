/**
 * Records a new fixture for `VERSION/stored`. `docs/contributing/replay.md` has the steps.
 */
import { Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, resolve } from "node:path"
import { replay, type Sessions } from "./storedLogs.ts"

/** Keeps every entry of a mailbox, including those that the program drops later. */
const recordSessions = Effect.fnUntraced(function* <E, R>(program: (log: Log.Log) => Effect.Effect<unknown, E, R>) {
  const memory = Log.memory()
  const mailBySession = new Map<string, Array<Log.Mail>>()
  const mailOf = (id: string): Array<Log.Mail> => mailBySession.get(id) ?? mailBySession.set(id, []).get(id)!
  const open: Log.Log["open"] = (id) => {
    mailOf(id)
    return memory.open(id)
  }
  const post: Log.Log["post"] = (id, mail) =>
    Effect.tap(memory.post(id, mail), (isNew) => Effect.sync(() => isNew && mailOf(id).push(mail)))
  yield* program({ ...memory, open, post })
  const sessions: Record<string, Sessions[string]> = {}
  for (const [id, mail] of mailBySession) sessions[id] = { ticks: yield* memory.read(id), mail }
  return sessions
})

/** Runs `program` on a new log, and writes that log to `file`, which is relative to this folder. Refuses to overwrite a fixture. */
export const recordFixture = Effect.fnUntraced(function* <E, R>(
  file: string,
  about: string,
  program: (log: Log.Log) => Effect.Effect<unknown, E, R>
) {
  const sessions = yield* recordSessions(program)
  const replayed = yield* Effect.provide(replay(sessions), TestClock.layer())
  const path = resolve(import.meta.dirname, file)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `${JSON.stringify({ about, sessions, replayed })}\n`, { flag: "wx" })
})
