/**
 * One process of a stored program: `node process.ts FOLDER CODE KILL_AT`. Approves every open question, and kills itself before
 * or after its `KILL_AT`th write to the log.
 */
import { Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Laws } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import { appendFileSync, readFileSync } from "node:fs"
import { endOf, programOf, toolsOf } from "../world.ts"

const [folder, code, killAt] = process.argv.slice(2) as [string, string, string]
const file = `${folder}/world`
appendFileSync(file, "")
const tools = toolsOf({
  write: (line) => appendFileSync(file, `${line}\n`),
  has: (line) => readFileSync(file, "utf8").split("\n").includes(line)
})

let moments = 0
const moment = Effect.sync(() => ++moments === Number(killAt) && process.kill(process.pid, "SIGKILL"))

await Effect.gen(function* () {
  const sqlite = yield* SqliteLog.make(`${folder}/log.db`)
  const open = (id: string) =>
    Effect.map(sqlite.open(id), (opened) => ({
      ...opened,
      flush: Effect.all([moment, opened.flush, moment], { discard: true })
    }))
  const log = { ...sqlite, open }
  const once = Effect.result(Session.run(programOf(code, tools), { id: "s", log }))
  let end = yield* once
  while (end._tag === "Failure" && end.failure._tag === "Suspended") {
    for (const { id } of end.failure.questions) yield* Effect.ignore(Session.answer(log, "s", id, true))
    end = yield* once
  }
  const { calls, error, value } = endOf(yield* Effect.fromResult(end))
  Laws.expectLaws(yield* Session.journal(log, "s"), { tolerance: 60_000 })
  console.log(JSON.stringify({ calls, error, value, moments }))
}).pipe(Effect.scoped, Effect.runPromise)
