/**
 * Sessions in one process, and in the one that follows it.
 */
import { Commit, Contract, Fanout, Plan, Question, Session, Tool } from "@toolscope/core"
import { Encryption } from "@toolscope/durable"
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, describe, it } from "@effect/vitest"
import { EntityId } from "effect/cluster/EntityId"
import { MessageStorage } from "effect/cluster/MessageStorage"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import { randomBytes } from "node:crypto"
import { readdirSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { Program, Runner } from "../../src/index.ts"
import { newFile } from "./files.ts"
import { noteCrash } from "../../../core/test/job/crashes/noteCrash.ts"

const Trip = Program.make("Trip", {
  input: Schema.Struct({ city: Schema.String }),
  success: Schema.String,
  failure: Schema.Literal("no hotel")
})
const oslo = { city: "Oslo" }

type Body = Parameters<typeof Trip.layer<never>>[0]

/** Does something on a runner, and ends the runner. */
const on = <A, E>(file: string, body: Body, use: Effect.Effect<A, E, Runner.Runner>) =>
  Effect.provide(use, Layer.provideMerge(Trip.layer(body), Runner.sqlite(file)), { local: true })

describe("a program on one runner", () => {
  it.live("gives up a session that has crashed too often, and runs the others", () => {
    const use = Effect.gen(function* () {
      yield* noteCrash((yield* Runner.Runner).log, "huge")
      const error = yield* Effect.flip(Trip.run("huge", oslo))
      assert.nestedPropertyVal(error, "reason._tag", "Diverged")
      assert.include(String(error), "crashed once")
      assert.strictEqual(yield* Trip.run("small", oslo), "booked")
    })
    const limited = Trip.layer(() => Effect.succeed("booked"), { maxCrashes: 1 })
    return Effect.provide(use, Layer.provideMerge(limited, Runner.sqlite(":memory:")))
  })

  it.live("stores its pauses, so that a replay keeps the order of parallel branches", () => {
    const use = Effect.gen(function* () {
      yield* Trip.run("trip", oslo)
      const { log } = yield* Runner.Runner
      assert.include(JSON.stringify(yield* log.read("trip")), "trip~pause1")
    })
    return on(":memory:", () => Effect.as(Effect.sleep(1), "booked"), use)
  })

  it.live("lets a tool query its own database, not the runner's", () => {
    const Hotel = Tool.make("hotel", { success: Schema.String, contract: Contract.readOnly })
    const query = Effect.flatMap(SqlClient, (sql) => sql<{ readonly name: string }>`SELECT name FROM hotels`)
    const hotels = Layer.provideMerge(
      Layer.effectDiscard(Effect.flatMap(SqlClient, (sql) => sql`CREATE TABLE hotels AS SELECT 'Bristol' AS name`)),
      SqliteClient.layer({ filename: ":memory:" })
    )
    const handler = Hotel.toLayer(() => Effect.orDie(Effect.map(query, (rows) => rows[0]!.name)))
    const live = Trip.layer(() => Effect.orDie(Fanout.run(Plan.call(Hotel)))).pipe(
      Layer.provide(Layer.provide(handler, hotels)),
      Layer.provideMerge(Runner.sqlite(":memory:"))
    )
    return Effect.map(Effect.provide(Trip.run("trip", oslo), live), (name) => assert.strictEqual(name, "Bristol"))
  })

  it.live("gives its result although the cluster interrupts the request, as another runner does when it leaves", () => {
    const [started, released] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const use = Effect.gen(function* () {
      const { cluster } = yield* Runner.Runner
      const waiting = yield* Effect.forkChild(Trip.run("trip", oslo))
      yield* started.await
      const shard = Context.get(cluster, Sharding).getShardId(EntityId.make("trip"), "default")
      yield* Context.get(cluster, MessageStorage).unregisterShardReplyHandlers(shard, { interrupt: true })
      yield* released.open
      assert.strictEqual(yield* Fiber.join(waiting), "booked")
    })
    return on(":memory:", () => Effect.as(Effect.andThen(started.open, released.await), "booked"), use)
  })

  it.live("gives its result or its error, and the same again without running", () => {
    let count = 0
    const search = Plan.effect(
      Effect.sync(() => ++count),
      Contract.readOnly
    )
    const body: Body = ({ city }) =>
      Effect.flatMap(Effect.orDie(Fanout.run(search)), (n) =>
        city === "Oslo" ? Effect.succeed(`${city} ${n}`) : Effect.fail("no hotel")
      )
    return on(
      ":memory:",
      body,
      Effect.gen(function* () {
        assert.strictEqual(yield* Trip.run("trip-7", oslo), "Oslo 1")
        assert.strictEqual(yield* Trip.run("trip-7", oslo), "Oslo 1")
        assert.strictEqual(yield* Effect.flip(Trip.run("trip-8", { city: "Atlantis" })), "no hotel")
        assert.strictEqual(count, 2)
      })
    )
  })

  it.live("is suspended while it waits for a person, and continues with the answer", () => {
    const ask = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Number }), Contract.readOnly)
    return on(
      ":memory:",
      () => Effect.map(Effect.orDie(Fanout.run(ask)), (room) => `room ${room}`),
      Effect.gen(function* () {
        const error = yield* Effect.flip(Trip.run("trip", oslo))
        assert(typeof error === "object" && error.reason._tag === "Suspended")
        const { log } = yield* Runner.Runner
        yield* Session.answer(log, "trip", error.reason.questions[0]!.id, 204)
        assert.strictEqual(yield* Trip.run("trip", oslo), "room 204")
      })
    )
  })

  it.live("stays stopped, although the stop follows its start at once and a replay would catch it", () => {
    let payments = 0
    // the stop may come before the look-up, which then begins only after the message
    const mayAnswer = Latch.makeUnsafe()
    const lookup = Effect.ignore(Fanout.run(Plan.effect(mayAnswer.await, Contract.readOnly)))
    const pay = Effect.sync(() => `payment ${++payments}`)
    const use = Effect.gen(function* () {
      const { log } = yield* Runner.Runner
      yield* Trip.start("trip", oslo)
      yield* Trip.stop("trip")
      const error = yield* Effect.flip(Trip.run("trip", oslo))
      assert.deepStrictEqual([typeof error === "object" && error.reason._tag, payments], ["Stopped", 0])
      yield* mayAnswer.open
      yield* Session.send(log, "trip", "continue")
      assert.strictEqual(yield* Trip.run("trip", oslo), "payment 1")
    })
    return on(":memory:", () => Effect.andThen(lookup, pay), use)
  })

  it.live("can be stopped and watched, and does not end when nobody waits for it any more", () => {
    const ended = Deferred.makeUnsafe<string>()
    const wait = Plan.effect(
      Effect.onExit(Effect.never, ({ _tag }) => Deferred.succeed(ended, _tag)),
      Contract.readOnly
    )
    return on(
      ":memory:",
      () => Effect.orDie(Fanout.run(wait)),
      Effect.gen(function* () {
        const started = Latch.makeUnsafe()
        const events = yield* Trip.events("trip").pipe(
          Stream.tap((event) => (event.type === "attempt.started" ? started.open : Effect.void)),
          Stream.runCollect,
          Effect.forkChild
        )
        yield* Effect.sleep(200)
        const waiting = yield* Effect.forkChild(Trip.run("trip", oslo))
        yield* started.await
        yield* Fiber.interrupt(waiting)
        assert.isFalse(Deferred.isDoneUnsafe(ended))

        yield* Trip.stop("trip")
        assert.strictEqual(yield* Deferred.await(ended), "Failure")
        const types = (yield* Fiber.join(events)).map((event) => event.type)
        assert.strictEqual(types.at(-1), "job.status")
        assert.includeMembers(types, ["session.opened", "stop.requested", "fanout.closed"])
      })
    )
  })
})

describe("a runner with an encrypted log", () => {
  const Echo = Program.make("Echo", { input: Schema.String, success: Schema.String, failure: Schema.String })
  const live = Echo.layer((text, id) =>
    id === "fails" ? Effect.fail(text) : id === "dies" ? Effect.die(new Error(text)) : Effect.succeed(text)
  )
  const secret = "the combination of the safe"
  const encryption = Encryption.make([randomBytes(32)])

  it.live("stores no input, result or error in plain text", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const ends = Effect.all([
        Echo.run("succeeds", secret),
        Effect.flip(Echo.run("fails", secret)),
        Effect.catchDefect(Echo.run("dies", secret), (defect) => Effect.succeed(String(defect)))
      ])
      const runner = Layer.provideMerge(live, Runner.sqlite(file, { encryption }))
      assert.deepStrictEqual(yield* Effect.provide(ends, runner), [secret, secret, `Error: ${secret}`])
      for (const name of readdirSync(dirname(file)))
        assert.isFalse(readFileSync(join(dirname(file), name)).includes(secret), name)
    })
  )

  it.live("refuses a request that was encrypted with another key", () =>
    Effect.gen(function* () {
      const other = { ...(yield* Runner.Runner), encryption: Encryption.make([randomBytes(32)]) }
      const error = yield* Effect.flip(Effect.provideService(Echo.run("succeeds", secret), Runner.Runner, other))
      assert(typeof error === "object" && error.reason._tag === "Unreadable")
      assert.include(error.message, "needs the key")
    }).pipe(Effect.provide(Layer.provideMerge(live, Runner.sqlite(":memory:", { encryption }))))
  )
})

describe("a runner that starts after another", () => {
  it.live("continues what was running, although nobody asks for it", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const ledger: Array<string> = []
      const started = Latch.makeUnsafe()
      const mail = (to: string, millis: number) =>
        Plan.effect(
          Effect.andThen(
            Effect.andThen(started.open, Effect.sleep(millis)),
            Commit.run(Effect.sync(() => ledger.push(to)))
          ),
          Contract.make({ effect: "additive", commit: "marked" })
        )
      const plan = Plan.all([mail("Ada", 300), mail("Bob", 300), mail("Eve", 0)])
      const done = Deferred.makeUnsafe<void>()
      const body: Body = () =>
        Effect.as(Effect.orDie(Fanout.run(plan, { concurrency: 2 })), "done").pipe(
          Effect.tap(Deferred.succeed(done, undefined))
        )
      // the first runner ends while two calls run
      yield* on(file, body, Effect.andThen(Trip.start("news", oslo), started.await))
      assert.isFalse(Deferred.isDoneUnsafe(done))
      yield* on(file, body, Deferred.await(done))
      assert.deepStrictEqual(ledger.sort(), ["Ada", "Bob", "Eve"])
    })
  )

  it.live("cannot open the file while the other one runs", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const body: Body = () => Effect.succeed("")
      const second = Effect.flip(on(file, body, Effect.void))
      const error = yield* on(file, body, second)
      assert.strictEqual(error.message, "the runner cannot start: another process runs the sessions of this file")
    })
  )
})
