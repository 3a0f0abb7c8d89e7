/**
 * Runners on a database that has TLS, other applications, a backup or a pooler.
 */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { startPostgres, startPostgresWith } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"
import { freePort } from "../chaos/proxy.ts"

const Name = Program.make("Name", { input: Schema.String, success: Schema.String })

/** Starts a runner that lasts as long as the scope, and asks it for its name. */
const ask = Effect.fnUntraced(function* (url: string, name: string) {
  const runner = Runner.postgres(url, { address: { host: "127.0.0.1", port: yield* Effect.promise(freePort) } })
  const services = yield* Layer.build(
    Layer.provideMerge(
      Name.layer(() => Effect.succeed(name)),
      runner
    )
  )
  assert.strictEqual(yield* Effect.provideContext(Name.run(name, ""), services), name)
})

it.live("the clusters of two schemas both answer, start during a backup, and encrypt every connection", () =>
  Effect.gen(function* () {
    const port = yield* Effect.promise(freePort)
    const settings = ["ssl=on", "listen_addresses=127.0.0.1", `port=${port}`]
    const server = yield* Effect.acquireDisposable(Effect.promise(() => startPostgresWith(settings)))
    const url = `postgres://toolscope@localhost:${port}/postgres?sslrootcert=${server.folder}/data/server.crt`
    server.query(url, "CREATE SCHEMA desk")
    yield* Effect.scoped(ask(url, "before"))
    yield* Effect.acquireDisposable(Effect.promise(() => server.startBackup(url)))
    yield* ask(url, "shop")
    yield* ask(`${url}&options=--search_path%3Ddesk`, "desk")
    assert.strictEqual(server.query(url, "SELECT DISTINCT ssl FROM pg_stat_ssl"), "t")
  })
)

it.live("a runner behind PgBouncer says that it needs the database itself", () =>
  Effect.gen(function* () {
    const server = yield* Effect.acquireDisposable(Effect.promise(startPostgres))
    for (const ignored of ["options", "idle_in_transaction_session_timeout,default_transaction_isolation"]) {
      const pooled = yield* Effect.promise(() => server.startPooler(`ignore_startup_parameters = ${ignored}`))
      const url = pooled(server.newDatabase())
      assert.include((yield* Effect.flip(ask(url, "shop"))).message, "leads to a pooler")
      assert.include((yield* Effect.flip(Layer.build(Runner.postgres(url)))).message, "leads to a pooler")
    }
  })
)
