/** A call of a `Program` says what it has done, and a runner says why it cannot start. */
import { assert, describe, it } from "@effect/vitest"
import { Session, Signal } from "@toolscope/core"
import { Effect, Layer, Schema, Stream } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { awaitStatus, onRunner } from "./checkout.ts"
import { runnerAt, startDatabases } from "./databases.ts"

const { databases } = await startDatabases()

const Paid = Signal.make("paid", Schema.Int)
const Plan = Program.make("Plan", { input: Schema.Int, failure: Schema.String })
const plan = Plan.layer((months) => (months === 0 ? Effect.fail("no months") : Effect.asVoid(Paid.await)))
const Other = Program.make("Other", { input: Schema.Int, success: Schema.Array(Schema.Boolean) })
const other = Other.layer((months) =>
  Effect.tap(Effect.orDie(Effect.replicateEffect(Plan.start("child", months), 2)), Paid.await)
)
const pay = (id: string, signal = Paid) => Runner.Runner.use(({ log }) => signal.send(log, id, 1, { id: "event-1" }))

describe.each(databases)("on %s", (_, newLocation) => {
  const withRunner = () => Effect.provide(Layer.provideMerge(Layer.merge(plan, other), runnerAt(newLocation())))

  it.live("start says whether it has begun a job, also in the replay of a job", () =>
    Effect.gen(function* () {
      for (const [id, months] of [
        ["failed", 0],
        ["stopped", 1],
        ["paid", 1],
        ["waiting", 1]
      ] as const)
        assert.isTrue(yield* Plan.start(id, months))
      yield* Effect.all([Plan.stop("stopped"), pay("paid")])
      yield* Effect.all([awaitStatus(Plan, "failed", "Failed"), awaitStatus(Plan, "stopped", "Failed")])
      yield* awaitStatus(Plan, "paid", "Succeeded")
      assert.isFalse(yield* Plan.start("failed", 0))
      for (const id of ["stopped", "paid", "waiting"]) assert.isFalse(yield* Plan.start(id, 1))

      yield* Effect.andThen(Effect.flip(Other.run("parent", 1)), pay("parent"))
      assert.deepStrictEqual(yield* Other.runToEnd("parent", 1), [true, false])
    }).pipe(withRunner())
  )

  it.live("stop leaves the job of another Program alone", () =>
    Effect.gen(function* () {
      yield* Effect.flip(Plan.run("ada", 1))
      assert.isFalse(yield* Other.stop("ada"))
      assert.deepStrictEqual(yield* Plan.status("ada"), { _tag: "AwaitsSignal", signals: ["paid"], input: 1 })
      assert.isTrue(yield* Plan.stop("ada"))
    }).pipe(withRunner())
  )

  it.live("status lists a signal with a misspelt name, also after the job's end", () =>
    Effect.gen(function* () {
      const listUnread = Effect.map(Plan.status("ada"), (status) =>
        status?.unreadSignals?.map((signal) => ({ ...signal, sentAt: typeof signal.sentAt }))
      )
      const misspelt = [{ name: "payed", id: "event-1", sentAt: "number" }]
      yield* Effect.andThen(Effect.flip(Plan.run("ada", 1)), pay("ada", Signal.make("payed", Schema.Int)))
      assert.deepStrictEqual(yield* listUnread, misspelt)
      yield* Effect.andThen(pay("ada"), Plan.runToEnd("ada", 1))
      assert.deepStrictEqual(yield* listUnread, misspelt)
    }).pipe(withRunner())
  )
})

it.live("the code of release 0.14, whose start has no result, replays a start that has returned false", () =>
  Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    yield* Effect.andThen(Effect.flip(Other.run("parent", 1)), awaitStatus(Other, "parent", "AwaitsSignal"))
    const oldStart = Session.step("toolscope/start child", Effect.die("not replayed"), { success: Schema.Void })
    const oldCode = Effect.andThen(Effect.replicateEffect(oldStart, 2), Paid.await)
    assert.strictEqual((yield* Effect.flip(Session.run(oldCode, { id: "parent", log })))._tag, "Suspended")
  }).pipe(onRunner(Layer.merge(plan, other)))
)

it.live("each method refuses an id that is no string", () =>
  Effect.gen(function* () {
    for (const id of [7, undefined, null, {}] as unknown as ReadonlyArray<string>) {
      const calls: ReadonlyArray<Effect.Effect<unknown, unknown, Runner.Runner>> = [
        Plan.run(id, 1),
        Plan.runToEnd(id, 1),
        Plan.start(id, 1),
        Plan.adopt(id, 1),
        Plan.stop(id),
        Plan.status(id),
        Stream.runHead(Plan.events(id))
      ]
      for (const call of calls) {
        const error = yield* Effect.flip(call)
        assert.nestedPropertyVal(error, "reason._tag", "InvalidId")
        assert.include(String(error), "the id of a job must be a string")
      }
    }
  }).pipe(onRunner(plan))
)

it.live("a step that awaits a signal runs once, and its job then waits for an operator", () => {
  let askedCount = 0
  const ask = Effect.andThen(
    Effect.sync(() => askedCount++),
    Effect.asVoid(Paid.await)
  )
  return Effect.gen(function* () {
    assert.include(String(yield* Effect.exit(Plan.run("ada", 1))), "Tool.composite")
    assert.deepStrictEqual([askedCount, (yield* Plan.status("ada"))?._tag], [1, "AwaitsOperator"])
  }).pipe(onRunner(Plan.layer(() => Session.step("ask", ask, { success: Schema.Void }))))
})

it.live("a runner names its invalid duration", () =>
  Effect.gen(function* () {
    const url = "postgres://unused.invalid/unused"
    for (const [layer, message] of [
      [Runner.sqlite(":memory:", { drain: "15s" as never }), 'drain: invalid duration "15s"'],
      [Runner.postgres(url, { drain: -1 }), "drain: duration must be 0 ms or more"],
      [Runner.postgres(url, { lease: { ms: 5 } as never }), "lease: invalid duration"],
      [Runner.postgres(url, { lease: 0 }), "lease must be finite, and more than 0"],
      [Runner.postgres(url, { lease: Infinity }), "lease must be finite, and more than 0"]
    ] as const)
      assert.include((yield* Effect.flip(Layer.build(layer))).message, `the runner cannot start: ${message}`)
  })
)

it.live("a runner on SQLite refuses clientOnly, because it would run jobs all the same", () =>
  Effect.gen(function* () {
    const optionsForBothDatabases: Runner.PostgresOptions = { clientOnly: true }
    const { message } = yield* Effect.flip(Layer.build(Runner.sqlite(":memory:", optionsForBothDatabases)))
    assert.include(message, "clientOnly needs Runner.postgres")
  })
)

it.live("run fails as Suspended behind a job that waits, also for a child, and waits behind one that works", () => {
  const Sale = Program.make("Sale", { input: Schema.Literals(["waits", "works"]), key: () => "chair" })
  const Shop = Program.make("Shop", { input: Schema.Void })
  const work = Session.step("work", Effect.sleep(400), { success: Schema.Void })
  const layers = Layer.merge(
    Sale.layer((mode) => (mode === "waits" ? Effect.asVoid(Paid.await) : work)),
    Shop.layer(() => Effect.orDie(Sale.run("child", "works")))
  )
  return Effect.gen(function* () {
    yield* Effect.andThen(Sale.start("first", "works"), Sale.run("second", "works"))
    yield* Sale.start("holder", "waits")
    for (const run of [Sale.run("queued", "works"), Shop.run("parent", undefined)]) {
      const { message, reason } = yield* Effect.flip(run)
      assert.strictEqual(reason._tag, "Suspended")
      assert.include(message, "it is queued behind holder, which has the status AwaitsSignal")
    }
    yield* Effect.all([pay("holder"), Sale.runToEnd("queued", "works"), Shop.runToEnd("parent", undefined)])
  }).pipe(onRunner(layers))
})
