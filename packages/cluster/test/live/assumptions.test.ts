/**
 * Everything that a runner assumes of Effect beyond its public API. Any release of Effect may change it. Each title names
 * the file below `src/internal` that relies on the assumption, and so says what to mend.
 */
import * as NodeCrypto from "@effect/platform-node/NodeCrypto"
import * as PgClient from "@effect/sql-pg/PgClient"
import { assert, it } from "@effect/vitest"
import { Context, Cron, Deferred, Effect, Layer, Option, Redacted, Schema } from "effect"
import {
  ClusterCron,
  Envelope,
  Message,
  MessageStorage,
  Sharding,
  SqlMessageStorage,
  SqlRunnerStorage
} from "effect/cluster"
import { SqlClient } from "effect/sql"
import { Program, Runner } from "../../src/index.ts"
import { Run } from "../../src/internal/protocol.ts"
import { makeMessage } from "../../src/internal/requests/message.ts"
import { Sender } from "../../src/internal/requests/sender.ts"
import { entityTypeOf } from "../../src/internal/schedule/alarm.ts"
import { storeForOwner } from "../../src/internal/send.ts"
import { Served } from "../../src/internal/served.ts"
import { onRunner, poll, until } from "./checkout.ts"
import { startDatabases } from "./databases.ts"

const { postgres } = await startDatabases()

const Echo = Program.make("Echo", { input: Schema.String, success: Schema.String })
const echo = Echo.layer((text) => Effect.succeed(text))

const clientOf = (url: string) => Layer.merge(PgClient.layer({ url: Redacted.make(url) }), NodeCrypto.layerDigest)

const readRows = (url: string, select: string): ReadonlyArray<Record<string, unknown>> =>
  JSON.parse(postgres.query(url, `SELECT COALESCE(jsonb_agg(found), '[]') FROM (${select}) AS found`))

it.live("requests/tables.ts: Effect's tables have no migration that we have not read", () =>
  Effect.gen(function* () {
    const migrations = [...(yield* SqlMessageStorage.migrations({})), ...(yield* SqlRunnerStorage.migrations({}))]
    assert.deepStrictEqual(
      migrations.map(([, name]) => name),
      [
        "create_tables",
        "entity_type_size",
        "pg_messages_rowid_index",
        "mssql_lookup_indexes",
        "retention_index",
        "address_index",
        "create_tables"
      ]
    )
  })
)

it.live("requests/tables.ts, ids.ts: Effect's tables have these columns, with these widths", () => {
  const url = postgres.newDatabase()
  return Effect.sync(() => {
    const columnsOf = (table: string) =>
      postgres
        .query(
          url,
          `SELECT concat_ws(':', column_name, character_maximum_length) FROM information_schema.columns
          WHERE table_name = 'toolscope_cluster_${table}'`
        )
        .split("\n")
    const assumedColumns = {
      messages:
        "id rowid message_id:255 shard_id:50 entity_type:150 entity_id:255 kind tag:50 payload headers trace_id:32 span_id:16 " +
        "sampled processed request_id reply_id last_reply_id last_read deliver_at",
      replies: "id rowid kind request_id payload sequence acked",
      locks: "shard_id:50 address:255 acquired_at"
    }
    for (const [table, columns] of Object.entries(assumedColumns))
      assert.sameMembers(columnsOf(table), columns.split(" "), `the columns of ${table}`)
  }).pipe(Effect.provide(Runner.postgres(url)))
})

it.live("requests/tables.ts: Effect stores a request in the same row as we do", () => {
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

it.live("requests/tables.ts: Effect reads the row of our reply, and deletes it with its request", () => {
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

it.live(
  "requests/tables.ts: Effect marks a request as read in last_read, and reads it again once that is empty",
  () => {
    const url = postgres.newDatabase()
    return Effect.gen(function* () {
      yield* Echo.start("order", "hello")
      const storage = yield* SqlMessageStorage.makeEncodedStorage({ prefix: "toolscope_cluster" })
      const shard = postgres.query(url, "SELECT shard_id FROM toolscope_cluster_messages")
      const countUnread = Effect.map(storage.unprocessedMessages([shard], Date.now()), ({ length }) => length)
      assert.deepStrictEqual([yield* countUnread, yield* countUnread], [1, 0])
      postgres.query(url, "UPDATE toolscope_cluster_messages SET last_read = NULL")
      assert.strictEqual(yield* countUnread, 1)
    }).pipe(Effect.provide([Runner.postgres(url, { clientOnly: true }), clientOf(url)]))
  }
)

it.live("requests/tables.ts: without advisory locks, a row of locks names its runner as host:port", () => {
  const url = postgres.newDatabase()
  postgres.query(url, "CREATE SCHEMA jobs")
  return Effect.gen(function* () {
    yield* Echo.run("order", "hello")
    const addresses = postgres.query(url, "SELECT DISTINCT address FROM jobs.toolscope_cluster_locks")
    assert.match(addresses, /^toolscope-runner-[\w-]+\.invalid:0$/)
  }).pipe(Effect.provide(Layer.provideMerge(echo, Runner.postgres(`${url}&options=--search_path%3Djobs`))))
})

it.live(
  "requests/sender.ts, storage.ts: Sharding.send delivers an IncomingRequest, and replies through its respond",
  () =>
    Effect.gen(function* () {
      yield* Echo.run("first", "takes the shards")
      const { cluster } = yield* Runner.Runner
      const [sharding, storage] = [
        Context.get(cluster, Sharding.Sharding),
        Context.get(cluster, MessageStorage.MessageStorage)
      ]
      const { envelope } = yield* makeMessage(sharding, { program: "Echo", id: "order" }, Run, { request: '"hello"' })
      const reply = yield* Deferred.make<string>()
      const message = new Message.IncomingRequest({
        envelope: Envelope.PartialRequest.make(envelope),
        lastSentReply: Option.none(),
        respond: storage.saveReply,
        codecFor: Schema.toCodecJson
      })
      const respond: typeof message.respond = (sent) => Effect.asVoid(Deferred.succeed(reply, sent.reply._tag))
      yield* sharding.send(Object.assign(message, { respond }))
      assert.strictEqual(yield* Effect.timeout(Deferred.await(reply), "20 seconds"), "WithExit")
    }).pipe(onRunner(echo))
)

it.live(
  "transactions.ts: a client joins the transaction of another, with its afterCommit, if it gets that value",
  () => {
    const url = postgres.newDatabase()
    const makeClient = Effect.map(Layer.build(Layer.fresh(clientOf(url))), Context.get(SqlClient.SqlClient))
    return Effect.gen(function* () {
      const [theirs, ours, steps] = [yield* makeClient, yield* makeClient, [] as Array<string>]
      const inTransaction = Effect.gen(function* () {
        const value = Option.getOrThrow(yield* Effect.serviceOption(theirs.transactionService))
        const join = Effect.provideService(ours.transactionService, value)
        assert.deepStrictEqual(yield* join(ours`SELECT pg_backend_pid()`), yield* theirs`SELECT pg_backend_pid()`)
        yield* join(ours.afterCommit(Effect.sync(() => void steps.push("afterCommit"))))
        steps.push("last statement")
      })
      yield* theirs.withTransaction(inTransaction)
      assert.deepStrictEqual(steps, ["last statement", "afterCommit"])
    })
  }
)

it.live(
  "schedule/alarm.ts: ClusterCron names its entity after itself, and reads the given Cron object after each run",
  () =>
    Effect.gen(function* () {
      const { cluster } = yield* Runner.Runner
      const seen = { hasRun: false, isReadAfterRun: false }
      const cron = new Proxy(Cron.parseUnsafe("* * * * * *", "UTC"), {
        get: (target, key) => ((seen.isReadAfterRun ||= seen.hasRun), Reflect.get(target, key))
      })
      const execute = Effect.sync(() => void (seen.hasRun = true))
      yield* Effect.provideContext(Layer.build(ClusterCron.make({ name: "toolscope/Report", cron, execute })), cluster)
      yield* until(() => Context.get(cluster, Served).has(entityTypeOf("Report")))
      yield* poll(Context.get(cluster, Sharding.Sharding).pollStorage, () => seen.isReadAfterRun)
    }).pipe(Effect.scoped, onRunner(Layer.empty))
)
