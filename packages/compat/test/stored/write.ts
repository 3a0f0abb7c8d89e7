/**
 * Writes one file of every stored format into a folder, with the release in the working directory.
 */
import "./anonymous.ts"
import { Agent, type Chat } from "@toolscope/agent"
import { Runner } from "@toolscope/cluster"
import { Session } from "@toolscope/core"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import { openLog } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import { execFileSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { chat, encryption, Invoice, invoice, order, plan, trip } from "./programs.ts"
import * as Since02 from "./since-0.2.ts"
import * as Since03 from "./since-0.3.ts"
import * as Since04 from "./since-0.4.ts"
import * as Since05 from "./since-0.5.ts"
import * as Since06 from "./since-0.6.ts"
import * as Since013 from "./since-0.13.ts"
import * as Since014 from "./since-0.14.ts"

const at = (file: string) => join(process.argv[2]!, file)
const anonymise = "UPDATE toolscope_sessions SET host = 'elsewhere', pid = 0"

const dumpDatabase = (url: string, file: string): void => {
  execFileSync("psql", ["-qc", anonymise, url])
  const dump = execFileSync("pg_dump", ["--inserts", "--no-owner", url], { encoding: "utf8" })
  writeFileSync(at(file), dump.replaceAll(/^(--.*|\\.*|SET .*|)\n/gm, ""))
}

const fill = (log: Chat.Store) =>
  Effect.gen(function* () {
    yield* Effect.flip(Session.run(trip, { id: "trip", log }))
    const [room] = yield* Session.questions(log, "trip")
    yield* Session.answer(log, "trip", room!.id, 204)
    for (const message of ["Which hotels are there in Tromsø?", "Book the Plaza, and tell Ada."]) {
      yield* Agent.send(log, "chat", message)
      yield* Effect.exit(Session.run(chat, { id: "chat", log }))
    }
    yield* Since06.record(log)
    yield* Since05.record(log)
    yield* Since04.record(log)
    yield* Since03.record(log)
    // last, because the next chat service would take over its background call
    yield* Since02.record(log)
  })

await using postgres = await startPostgres()
const url = postgres.newDatabase()
for (const log of [
  SqliteLog.make(at("log.db")),
  SqliteLog.make(at("encrypted.db"), { encryption }),
  PostgresLog.make(url)
])
  await Effect.runPromise(Effect.scoped(Effect.flatMap(log, fill)))
dumpDatabase(url, "postgres.sql")

const log = await openLog(at("log.db"))
await order(log).catch(() => {})
await log.close()

const hasPaid = Latch.makeUnsafe()
const runner = Layer.provideMerge(
  invoice(Effect.andThen(hasPaid.open, Effect.never)),
  Runner.sqlite(at("cluster.db"), { drain: 0 })
)
await Effect.runPromise(Effect.provide(Effect.andThen(Invoice.start("invoice", 10), hasPaid.await), runner))

const urlOfPrograms = postgres.newDatabase()
for (const location of [at("programs.db"), urlOfPrograms]) {
  await Since014.record(location)
  // last, because the next runner would try these jobs again
  await Since013.record(location)
}
dumpDatabase(urlOfPrograms, "programs.sql")

writeFileSync(at("plan.json"), `${JSON.stringify(plan, null, 2)}\n`)
const command = [
  ...process.execArgv,
  ...["packages/cli/bin/toolscope.mjs", "run", at("plan.json"), "--tools", join(import.meta.dirname, "tools.ts")],
  ...["--session", "plan", "--log", at("log.db"), "--journal", at("journal.jsonl"), "--json", "--quiet"]
]
writeFileSync(at("report.json"), execFileSync(process.execPath, command))

for (const file of ["log.db", "encrypted.db", "cluster.db", "programs.db"]) {
  const database = new DatabaseSync(at(file))
  database.exec(`${anonymise}; VACUUM`)
  database.close()
}
