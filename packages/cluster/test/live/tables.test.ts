/** We keep our tables apart from the application's cluster. `assumptions.test.ts` compares our rows with Effect's. */
import * as NodeCrypto from "@effect/platform-node/NodeCrypto"
import * as PgClient from "@effect/sql-pg/PgClient"
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import { Effect, Layer, Redacted, Schema } from "effect"
import { ClusterWorkflowEngine, SingleRunner, SqlMessageStorage, SqlRunnerStorage } from "effect/cluster"
import { Workflow } from "effect/workflow"
import { Program, Runner } from "../../src/index.ts"
import { awaitStatus, until } from "./checkout.ts"
import { startDatabases } from "./databases.ts"

const { postgres } = await startDatabases()

const Echo = Program.make("Echo", { input: Schema.String, success: Schema.String })
const echo = Echo.layer((text) => Effect.succeed(text))

const clientOf = (url: string) => Layer.merge(PgClient.layer({ url: Redacted.make(url) }), NodeCrypto.layerDigest)

const readRows = (url: string, select: string): ReadonlyArray<Record<string, unknown>> =>
  JSON.parse(postgres.query(url, `SELECT COALESCE(jsonb_agg(found), '[]') FROM (${select}) AS found`))

const ids = Array.from({ length: 12 }, (_, i) => `order-${i}`)

it.live("runs all jobs beside the application's own workflows on one database", () => {
  const url = postgres.newDatabase()
  const Invoice = Workflow.make("Invoice", {
    payload: { id: Schema.String },
    success: Schema.String,
    idempotencyKey: ({ id }) => id
  })
  const engine = Layer.provide(ClusterWorkflowEngine.layer, Layer.provide(SingleRunner.layer(), clientOf(url)))
  return Effect.gen(function* () {
    const both = (id: string) => Effect.all([Echo.run(id, id), Invoice.execute({ id })], { concurrency: 2 })
    const results = yield* Effect.forEach(ids, both, { concurrency: "unbounded" })
    assert.deepStrictEqual(
      results,
      ids.map((id) => [id, id])
    )
    assert.deepStrictEqual(readRows(url, "SELECT DISTINCT entity_type FROM cluster_messages"), [
      { entity_type: "Workflow/Invoice" }
    ])
  }).pipe(
    Effect.provide(
      Layer.provideMerge(
        Invoice.toLayer(({ id }) => Effect.succeed(id)),
        engine
      ),
      { local: true }
    ),
    Effect.provide(Layer.provideMerge(echo, Runner.postgres(url)), { local: true })
  )
})

it.live("adopts the requests that 0.13 has stored in Effect's default tables, and no others", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase()
    const defaultTables = Layer.merge(SqlMessageStorage.layerMigrations({}), SqlRunnerStorage.layerMigrations({}))
    yield* Effect.provide(Effect.void, Layer.provide(defaultTables, clientOf(url)))
    yield* Effect.provide(
      Effect.forEach(["early", "late"], (id) => Echo.start(id, id)),
      Runner.postgres(url, { clientOnly: true })
    )
    // only the cluster knows these jobs, as after a crash between the two statements of 0.13
    postgres.query(
      url,
      `CREATE TABLE stored AS SELECT * FROM toolscope_cluster_messages; DELETE FROM toolscope_cluster_messages;
      DELETE FROM toolscope_mail WHERE question = 'request';
      INSERT INTO cluster_messages SELECT * FROM stored WHERE entity_id = 'early';
      INSERT INTO cluster_messages (id, request_id, shard_id, entity_type, entity_id, kind, tag) VALUES (1, 1, 'default:1', 'Theirs', 'early', 0, 'Run')`
    )
    yield* Effect.gen(function* () {
      yield* awaitStatus(Echo, "early", "Succeeded")
      postgres.query(url, "INSERT INTO cluster_messages SELECT * FROM stored WHERE entity_id = 'late'")
      yield* awaitStatus(Echo, "late", "Succeeded")
    }).pipe(Effect.provide(Layer.provideMerge(echo, Runner.postgres(url, { lease: "6 seconds" }))))
    assert.deepStrictEqual(readRows(url, "SELECT entity_type FROM cluster_messages"), [{ entity_type: "Theirs" }])
  })
)

it.live("takes the jobs of a killed runner at once, also in a schema of their own", () =>
  Effect.gen(function* () {
    const url = postgres.newDatabase()
    postgres.query(url, "CREATE SCHEMA jobs")
    const runner = Runner.postgres(`${url}&options=--search_path%3Djobs`, { lease: "10 minutes" })
    const run = (id: string) => Effect.provide(Echo.run(id, id), Layer.provideMerge(echo, runner), { local: true })
    // A killed runner leaves its rows behind, so put them back after it has ended.
    const saveRows = `SET search_path = jobs; CREATE TABLE locks AS TABLE toolscope_cluster_locks; CREATE TABLE runners AS TABLE toolscope_cluster_runners`
    yield* Effect.andThen(
      Echo.run("before", ""),
      Effect.sync(() => postgres.query(url, saveRows))
    ).pipe(Effect.provide(Layer.provideMerge(echo, runner), { local: true }))
    postgres.query(
      url,
      "SET search_path = jobs; INSERT INTO toolscope_cluster_locks TABLE locks; INSERT INTO toolscope_cluster_runners TABLE runners"
    )
    assert.strictEqual(yield* Effect.timeout(run("after"), "20 seconds"), "after")
  })
)

it.live("lets only one of two first requests at the same moment begin a job", () => {
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    yield* Echo.run("first", "takes the shards")
    for (const id of ids) {
      const runWith = (text: string) => Effect.catch(Echo.run(id, text), ({ reason }) => Effect.succeed(reason._tag))
      const results = yield* Effect.forEach(["a", "b", "b"], runWith, { concurrency: 3 })
      assert.oneOf(results.join(" "), ["a Diverged Diverged", "Diverged b b"])
    }
  }).pipe(Effect.provide(Layer.provideMerge(echo, Runner.postgres(url))))
})

it.live("needs no poll for a request, its reply, or an answer from another process", () => {
  const url = postgres.newDatabase()
  const paid: Array<string> = []
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ id: Schema.String }),
    contract: Contract.request(),
    approval: "always",
    handler: ({ id }) => Effect.sync(() => void paid.push(id))
  })
  const live = Echo.layer((text, id) => Effect.as(Effect.orDie(Fanout.call(Pay, { id })), text))
  return Effect.gen(function* () {
    const owner = yield* Layer.build(Layer.fresh(Layer.provideMerge(live, Runner.postgres(url))))
    yield* Effect.provideContext(Effect.exit(Echo.run("first", "takes the shards")), owner)
    const log = yield* PostgresLog.make(url)
    const startedAt = performance.now()
    for (const id of ids) {
      yield* Effect.flip(Echo.run(id, id))
      const [question] = yield* Session.questions(log, id)
      yield* Session.answer(log, id, question!.id, true)
      yield* until(() => paid.includes(id))
    }
    // Each of the three has a poll of one second. With only one of them, each job would wait for its next round.
    assert.isBelow(performance.now() - startedAt, 900 * ids.length)
  }).pipe(Effect.provide(Runner.postgres(url, { clientOnly: true })))
})
