/**
 * Which writes of a scope are listed for review, and closings that meet another closing or a deletion.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import { listAll, makeShop, trip } from "../../core/test/inbox/checkout.ts"
import { makeBank } from "../../core/test/once/bank.ts"

type Job = Effect.Effect<unknown, unknown>

const inMemory = <A, E>(effect: Effect.Effect<A, E, SqlClient>) =>
  Effect.provide(effect, SqliteClient.layer({ filename: ":memory:" }))

/** The log of a job whose process was killed after two seconds, a minute later. */
const afterCrash = Effect.fnUntraced(function* (job: Job) {
  const own = Log.memory()
  const log = Log.memory()
  yield* Effect.forkChild(Session.run(job, { id: "s", log: own }))
  const ticks = yield* Effect.delay(own.read("s"), "2 seconds")
  ticks.forEach((yield* log.open("s")).append)
  yield* Effect.sleep("1 minute")
  return log
})

const summarize = (log: Log.Log) =>
  Effect.map(listAll(log), (entries) => entries.map(({ kind, review, tool }) => `${review ?? kind} ${tool}`))

describe("a job that nobody finishes", () => {
  it.live("lists its room if the service has refused its final call", () =>
    Effect.gen(function* () {
      const { call } = makeBank({ isAnswer: Contract.isPlainRefusal }, [{ status: 400 }])
      const pay = Effect.ignore(call({}, { final: true }))
      const log = yield* afterCrash(Fanout.atomic(Effect.all([makeShop().book, pay, Effect.never])))
      assert.deepStrictEqual(yield* summarize(log), ["unfinished book"])
    })
  )

  it.live("has one entry for a write whose undo was cut off", () =>
    Effect.gen(function* () {
      const contract = Contract.compensable({ compensate: () => Effect.sleep("3 seconds") })
      const Book = Tool.make("book", { contract, handler: () => Effect.void })
      const log = yield* afterCrash(Fanout.atomic(Effect.andThen(Fanout.call(Book), Effect.fail("sold out"))))
      assert.deepStrictEqual(yield* summarize(log), ["undo book"])
    })
  )

  it.live("does not wait for a question that is closed", () =>
    Effect.gen(function* () {
      const ask = Question.ask({ prompt: "Breakfast?", schema: Schema.Boolean })
      const lookUp = Plan.effect(Effect.sleep(100), Contract.readOnly)
      const decide = Fanout.run(Plan.firstSuccess([Plan.effect(ask, Contract.readOnly), lookUp]))
      const log = yield* afterCrash(makeShop().checkout(Effect.andThen(decide, Effect.never)))
      assert.deepStrictEqual(yield* summarize(log), ["unfinished book"])
    })
  )

  it.live.each([
    ["a later one with the same verdict", "kept", Effect.sleep(1_000)],
    ["a simultaneous one with another verdict", "notHappened", Effect.void]
  ] as const)("tells a closing that has outlasted its claim of %s", ([_, as, pause]) =>
    Effect.gen(function* () {
      const log = yield* afterCrash(makeShop().checkout(Effect.never))
      const { id } = (yield* listAll(log))[0]!
      const slow: Log.Log = { ...log, open: (session) => Effect.delay(log.open(session), "1 minute") }
      const overtaking = Effect.andThen(pause, Inbox.close(log, id, as, { by: "Ada" }))
      const [error] = yield* Effect.all([Effect.flip(Inbox.close(slow, id, "kept")), overtaking], { concurrency: 2 })
      assert.include(error.message, "by Ada")
    })
  )
})

describe("a double click", () => {
  const twice = Effect.fnUntraced(function* (job: Job) {
    const log = yield* SqlLog.make()
    for (const id of ["first", "second"]) yield* Effect.ignore(Session.run(job, { id, log }))
    return log
  })

  it.live("lists no second room while both payments are in doubt", () =>
    Effect.gen(function* () {
      const listed = Effect.fnUntraced(function* (more: { readonly mergeTries?: boolean }) {
        const { call } = makeBank({ repeat: "keyed", ...more }, ["losesRequest", "losesRequest"])
        const job = Fanout.atomic(Effect.andThen(makeShop().book, call({}, { final: true })))
        return yield* summarize(yield* twice(job))
      }, inMemory)
      assert.deepStrictEqual(yield* listed({}), ["doubt pay"])
      assert.deepStrictEqual(yield* listed({ mergeTries: false }), ["doubt pay", "doubt pay"])
    })
  )

  const wrappers: Record<string, (shop: ReturnType<typeof makeShop>) => Job> = {
    "an inline Effect": ({ book }) =>
      Fanout.run(
        Plan.effect(
          book,
          Contract.make({ effect: "additive", repeat: "natural", commit: "marked", compensate: () => Effect.void })
        )
      ),
    "a composite tool with a key": ({ book, Book }) => {
      const Stay = Tool.composite("stay", { tools: [Book], handler: () => Effect.orDie(book) })
      return Fanout.run(Plan.call(Stay, {}, { idempotencyKey: "oslo" }))
    }
  }
  it.live.each(Object.keys(wrappers))("restores the entry of a room inside %s after release 0.7", (wrapper) =>
    Effect.gen(function* () {
      const shop = makeShop()
      const log = yield* twice(Fanout.atomic(Effect.andThen(wrappers[wrapper]!(shop), shop.pay)))
      assert.deepStrictEqual(yield* summarize(log), ["doubled book"])
      // that release indexes the session without any entry
      yield* SqlClient.use((sql) => sql`DELETE FROM toolscope_inbox`)
      assert.deepStrictEqual(yield* summarize(log), ["doubled book"])
    }).pipe(inMemory)
  )

  it.live.each([
    ["a plain write", Contract.make({ effect: "additive" }), 1],
    ["an idempotent write", Contract.make({ effect: "mutating", repeat: "natural" }), 0],
    ["a new write with once", Contract.once(["trip"]), 1]
  ] as const)("keeps a row for review only if %s beside a read may be doubled", ([_, booking, rows]) =>
    Effect.gen(function* () {
      const { Book, pay, Price } = makeShop({ booking })
      const log = yield* twice(pay)
      // the fallback never starts, so it has no claim
      const rooms = [Plan.call(Book, trip), Plan.call(Book, { trip: "bergen" }, { timeout: "1 minute" })]
      const prepare = Fanout.run(Plan.all([Plan.firstSuccess(rooms, { stagger: "1 minute" }), Plan.call(Price)]))
      yield* Session.run(Fanout.atomic(Effect.andThen(prepare, pay)), { id: "late", log })
      assert.lengthOf(yield* SqlClient.use((sql) => sql`SELECT 1 FROM toolscope_writes WHERE hash = 'review 1'`), rows)
    }).pipe(inMemory)
  )

  it.live("lets a person close a merged try whose successor was deleted", () =>
    Effect.gen(function* () {
      const { call } = makeBank({ repeat: "keyed", mergeTries: true }, ["losesRequest", "losesRequest"])
      const log = yield* twice(call())
      const { items } = yield* Inbox.list(log, { session: "first", kinds: ["error"] })
      yield* log.remove("second")
      assert.strictEqual((yield* Inbox.close(log, items[0]!.id, "notHappened")).closed?.as, "notHappened")
    }).pipe(inMemory)
  )
})
