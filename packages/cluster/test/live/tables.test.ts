/** We write to Effect Cluster's tables with statements of our own, and keep them apart from the application's cluster. */
import * as NodeCrypto from "@effect/platform-node/NodeCrypto"
import * as PgClient from "@effect/sql-pg/PgClient"
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import { Context, Effect, Layer, Redacted, Schema } from "effect"
import { ClusterWorkflowEngine, SingleRunner, SqlMessageStorage, SqlRunnerStorage } from "effect/cluster"
import { Workflow } from "effect/workflow"
import { Program, Runner } from "../../src/index.ts"
import { Run } from "../../src/internal/protocol.ts"
import { Sender } from "../../src/internal/requests/sender.ts"
import { storeForOwner } from "../../src/internal/send.ts"
import { awaitStatus, poll, until } from "./checkout.ts"
import { startDatabases } from "./databases.ts"

const { postgres } = await startDatabases()

const Echo = Program.make("Echo", { input: Schema.String, success: Schema.String })
const echo = Echo.layer((text) => Effect.succeed(text))

const clientOf = (url: string) => Layer.merge(PgClient.layer({ url: Redacted.make(url) }), NodeCrypto.layerDigest)

const readRows = (url: string, select: string): ReadonlyArray<Record<string, unknown>> =>
  JSON.parse(postgres.query(url, `SELECT COALESCE(jsonb_agg(found), '[]') FROM (${select}) AS found`))

const ids = Array.from({ length: 12 }, (_, i) => `order-${i}`)

it.live("stores a request in the same row as Effect does", () => {
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    const request = { request: `"it's \\ ü \u0000"`, incarnation: 7 }
    yield* storeForOwner("Echo", "order", Run, request)
    yield* Context.get((yield* Runner.Runner).cluster, Sender).send({ program: "Echo", id: "order", request })
    const select = `SELECT to_jsonb(m) - 'id' - 'request_id' - 'rowid' AS row, id = request_id AS own FROM toolscope_cluster_messages m`
    const [theirs, ours] = readRows(url, select)
    assert.nestedPropertyVal(theirs, "row.tag", "Run")
    assert.deepStrictEqual(ours, theirs)
  }).pipe(Effect.withSpan("checkout"), Effect.provide(Runner.postgres(url, { clientOnly: true })))
})

it.live("stores a reply that Effect reads, and deletes with its request", () => {
  const url = postgres.newDatabase()
  return Effect.gen(function* () {
    yield* Echo.run("order", "hello")
    const select = "SELECT CAST(id AS text) FROM toolscope_cluster_messages WHERE processed"
    const [row] = yield* poll(
      Effect.sync(() => readRows(url, select)),
      ({ length }) => length === 1
    )
    const storage = yield* SqlMessageStorage.makeEncodedStorage({ prefix: "toolscope_cluster" })
    const [reply] = yield* storage.repliesFor([String(row!["id"])])
    assert.nestedPropertyVal(reply, "exit._tag", "Success")
    assert.strictEqual(yield* storage.deleteProcessed({ entityType: "Echo", completedBefore: Infinity, limit: 9 }), 1)
    assert.isEmpty(readRows(url, "SELECT 1 FROM toolscope_cluster_replies"))
  }).pipe(Effect.provide([Layer.provideMerge(echo, Runner.postgres(url)), clientOf(url)]))
})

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
