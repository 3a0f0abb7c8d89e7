/**
 * Looking at a log needs no right to write, and locks nobody out.
 */
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Encryption, PostgresLog, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { randomBytes } from "node:crypto"
import { DatabaseSync } from "node:sqlite"
import { assert, it, onTestFinished, vi } from "vitest"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { makeConsole } from "../../src/ui.ts"
import { folder, inProcess } from "../command.ts"

const book = (approval: "always" | "never") =>
  Fanout.call(
    Tool.make("book", {
      contract: Contract.irreversible,
      approval,
      handler: () => Effect.void,
      compensate: () => Effect.void
    })
  )
const checkout = Fanout.atomic(Effect.andThen(book("never"), book("always"))).pipe(
  Session.resumable("trip"),
  Effect.ignore
)
const aMinutePasses = "UPDATE toolscope_writes SET alive = alive - 60"

const readers = {
  command: async (log: string) => {
    const { code, stderr, stdout } = await inProcess(["inbox", "--log", log])
    assert.strictEqual(code, 0, stderr)
    return stdout
  },
  console: async (log: string) => {
    const { close, fetch } = makeConsole({ log, user: () => "support" })
    return (
      await fetch(new Request("http://localhost/", { headers: { "x-toolscope-console": "1" } })).finally(close)
    ).text()
  }
}

it.each(Object.entries(readers))("the inbox outlives the key with which the %s has looked into it", async (_, look) => {
  using files = folder()
  const file = files.path("log.db")
  const oldKey = randomBytes(32).toString("base64")
  const newKey = randomBytes(32).toString("base64")
  const withKeys = <A, E>(keys: [string, ...Array<string>], work: Effect.Effect<A, E, Log.Current>, readOnly = false) =>
    Effect.runPromise(Effect.provide(work, SqliteLog.layer(file, { encryption: Encryption.make(keys), readOnly })))
  const list = Log.Current.use((log) => Inbox.list(log))

  await withKeys([oldKey], Effect.void)
  await withKeys([newKey, oldKey], checkout)
  using database = new DatabaseSync(file)
  database.exec(aMinutePasses)
  vi.stubEnv("TOOLSCOPE_LOG_KEY", `${oldKey},${newKey}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  assert.include(await look(file), "trip")

  const before = await withKeys([newKey, oldKey], list)
  assert.lengthOf(before.items, 1)
  for (const readOnly of [true, false]) assert.deepStrictEqual(await withKeys([newKey], list, readOnly), before)
})

it("roles of PostgreSQL that may only read see the inbox and the sessions", async () => {
  await using server = await startPostgres()
  const url = server.newDatabase()
  await Effect.runPromise(Effect.provide(checkout, PostgresLog.layer(url)))
  server.query(
    url,
    `${aMinutePasses}; CREATE ROLE monitor LOGIN; CREATE ROLE support LOGIN; CREATE ROLE careful LOGIN SUPERUSER;
    GRANT SELECT ON ALL TABLES IN SCHEMA public TO monitor, support;
    REVOKE ALL ON toolscope_writes, toolscope_writes_migrations, toolscope_secrets FROM support;
    ALTER ROLE careful SET default_transaction_read_only = on`
  )
  for (const role of ["monitor", "support", "careful"]) {
    const log = url.replace("toolscope@", `${role}@`)
    for (const look of Object.values(readers)) assert.include(await look(log), "trip", role)
    assert.include((await inProcess(["sessions", "list", "--log", log])).stdout, "trip", role)
  }
})

it("a role without USAGE on the schema of the log is told of that privilege", async () => {
  await using server = await startPostgres()
  const database = server.newDatabase()
  const url = `${database}&options=--search_path%3Dtoolscope`
  server.query(database, "CREATE SCHEMA toolscope; CREATE ROLE monitor LOGIN")
  const { stderr } = await inProcess(["inbox", "--log", url.replace("toolscope@", "monitor@")])
  assert.include(stderr, "GRANT USAGE ON SCHEMA")
})
