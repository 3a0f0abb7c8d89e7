/**
 * A runner that loses its database in the middle of a transaction.
 */
import * as PgClient from "@effect/sql-pg/PgClient"
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan, Session } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import { EntityId } from "effect/cluster/EntityId"
import { MessageStorage } from "effect/cluster/MessageStorage"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as References from "effect/References"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import { TestClock } from "effect/testing"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"
import { freePort, startProxy } from "../chaos/proxy.ts"

const Trip = Program.make("Trip", { input: Schema.Literals(["endless", "short"]) })

/** Starts a runner. `takes` is done when it runs the endless session. */
const start = (url: string, takes: Deferred.Deferred<void>) => {
  const live = Trip.layer((input) =>
    input === "short" ? Effect.void : Effect.andThen(Deferred.succeed(takes, undefined), Effect.never)
  )
  return Effect.flatMap(Effect.promise(freePort), (port) => {
    const runner = Runner.postgres(url, { address: { host: "127.0.0.1", port }, lease: "3 seconds", drain: 0 })
    return Layer.build(Layer.fresh(Layer.provideMerge(live, runner)))
  })
}

/** A database, and a second way to it that can be cut. */
const network = Effect.gen(function* () {
  const server = yield* Effect.acquireRelease(Effect.promise(startPostgres), (server) =>
    Effect.promise(() => server[Symbol.asyncDispose]())
  )
  const database = new URL(server.newDatabase())
  const proxy = yield* Effect.acquireRelease(
    Effect.promise(() => startProxy(`${database.searchParams.get("host")!}/.s.PGSQL.5432`)),
    (proxy) => Effect.sync(proxy.close)
  )
  return { database, proxy, proxied: `postgres://toolscope@127.0.0.1:${proxy.port}${database.pathname}` }
})

it.effect("a flush fails if its connection goes silent, and the next one stores its ticks", () =>
  Effect.gen(function* () {
    const { proxied, proxy } = yield* TestClock.withLive(network)
    const log = yield* PostgresLog.make(proxied)
    const opened = yield* log.open("trip")
    const isSent = proxy.cutAfter("a tick")
    opened.append("a tick")
    const flushed = yield* Effect.forkChild(Effect.flip(opened.flush))
    yield* Effect.promise(() => isSent)
    while (flushed.pollUnsafe() === undefined)
      yield* Effect.andThen(TestClock.adjust("10 seconds"), TestClock.withLive(Effect.sleep(50)))
    assert.strictEqual((yield* Fiber.join(flushed)).reason._tag, "Unavailable")
    proxy.heal()
    yield* opened.flush
    assert.deepStrictEqual(yield* log.read("trip"), ["a tick"])
  })
)

it.live("an effect does not pass the gate if the database's confirmation arrives after a takeover", () =>
  Effect.gen(function* () {
    const { database, proxied, proxy } = yield* network
    const [old, next] = [yield* PostgresLog.make(proxied), yield* PostgresLog.make(database.href)]
    const ledger: Array<string> = []
    const write = (entry: string) => () => Effect.sync(() => ledger.push(entry))
    const contract = Contract.make({ effect: "additive", commit: "marked", compensate: write("released") })
    const program = Fanout.run(Plan.effect(Commit.run(write("booked")), contract))

    void proxy.cutAfter("intended")
    const first = yield* Effect.forkChild(Session.run(program, { id: "trip", log: old }))
    yield* Effect.repeat(Effect.delay(next.read("trip"), 50), {
      until: (ticks) => JSON.stringify(ticks).includes("intended")
    })
    // the lease
    yield* Effect.sleep("1 second")
    yield* Effect.exit(Session.run(program, { id: "trip", log: next }))
    proxy.heal()
    yield* Fiber.await(first)
    assert.deepStrictEqual(ledger, ["released"])
  })
)

it.live("the locks of a transaction do not outlive the lease of a runner that was cut off", () =>
  Effect.gen(function* () {
    const { database, proxied, proxy } = yield* network
    const [started, moved] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
    const first = yield* start(proxied, started)
    yield* Effect.provideContext(Trip.start("trip-1", "endless"), first)
    yield* Deferred.await(started)

    // a transaction of the cluster locks the request of the running job, and is then cut off
    const { cluster } = Context.get(first, Runner.Runner)
    const storage = Context.get(cluster, MessageStorage)
    const shard = Context.get(cluster, Sharding).getShardId(EntityId.make("trip-1"), "default")
    const isCut = Deferred.makeUnsafe<void>()
    const lockAndCut = Effect.map(storage.resetShards([shard]), () => {
      proxy.cut()
      Deferred.doneUnsafe(isCut, Effect.void)
    })
    yield* Effect.forkChild(Effect.exit(storage.withTransaction(lockAndCut)))
    yield* Deferred.await(isCut)
    yield* start(database.href, moved)
    // a runner cannot leave without its database
    yield* Effect.addFinalizer(() => Effect.sync(proxy.heal))
    const [takeover] = yield* Effect.timed(Effect.timeout(Deferred.await(moved), "20 seconds"))
    assert.isBelow(Duration.toSeconds(takeover), 10)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)

/** Starts a runner, and lets its database do this before it stores a request. */
const startWith = (before: string) =>
  Effect.gen(function* () {
    const server = yield* Effect.acquireRelease(Effect.promise(startPostgres), (server) =>
      Effect.promise(() => server[Symbol.asyncDispose]())
    )
    const database = server.newDatabase()
    const runner = yield* start(database, Deferred.makeUnsafe<void>())
    const change = Effect.gen(function* () {
      const sql = yield* SqlClient
      yield* sql`CREATE SEQUENCE requests`
      yield* sql.unsafe(
        `CREATE FUNCTION change() RETURNS trigger AS $$ BEGIN ${before} RETURN NEW; END $$ LANGUAGE plpgsql`
      )
      yield* sql`CREATE TRIGGER change BEFORE INSERT ON toolscope_cluster_messages FOR EACH ROW EXECUTE FUNCTION change()`
    })
    yield* Effect.provide(change, PgClient.layer({ url: Redacted.make(database) }))
    return runner
  })

it.live("a request runs soon although a runner that has lost its session has read it", () =>
  Effect.gen(function* () {
    const runner = yield* startWith("NEW.last_read = NOW();")
    yield* Effect.provideContext(Effect.timeout(Trip.run("trip", "short"), "15 seconds"), runner)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)

it.live("a program has its result although the first request was lost", () =>
  Effect.gen(function* () {
    const runner = yield* startWith("IF nextval('requests') = 1 THEN RETURN NULL; END IF;")
    yield* Effect.provideContext(Effect.timeout(Trip.run("trip", "short"), "15 seconds"), runner)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)
