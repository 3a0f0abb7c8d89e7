/** The entries for review: jobs that nobody finishes, and scopes whose final call an earlier request had made. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { readFileSync } from "node:fs"
import { dyingAfter, listAll, makeShop, trip } from "./checkout.ts"
import { pass, play } from "./support.ts"

type Job = Effect.Effect<unknown, unknown>

const sleep = Effect.sleep("1 hour")

/** Leaves a job after some seconds, and waits until that shows. */
const desert = Effect.fnUntraced(function* (log: Log.Log, job: Job, seconds = 1) {
  const fiber = yield* Effect.forkChild(Session.run(job, { id: "s", log, onInterrupt: "handOver", drain: 0 }))
  yield* pass(seconds, 0.05)
  yield* Effect.forkChild(Fiber.interrupt(fiber))
  yield* pass(25, 5)
  return yield* listAll(log)
})

const stranded = Effect.gen(function* () {
  const [log, shop] = [Log.memory(), makeShop({ booking: Contract.once(["trip"]) })]
  const job = shop.checkout(sleep)
  const [entry] = yield* desert(log, job)
  return { ...shop, log, job, entry: entry! }
})

describe("a job that nobody finishes", () => {
  const shapes: Record<string, (shop: ReturnType<typeof makeShop>, log: Log.Log) => Job> = {
    "a scope": ({ checkout }) => checkout(sleep),
    "a plan": ({ Book }) =>
      Fanout.run(Plan.atomic(Plan.all([Plan.call(Book, trip), Plan.effect(sleep, Contract.readOnly)]))),
    "an inner scope that has succeeded": ({ book }) => Fanout.atomic(Effect.andThen(Fanout.atomic(book), sleep)),
    "a step": ({ book }) =>
      Fanout.atomic(Effect.andThen(Session.step("book", Effect.orDie(book), { success: Schema.Void }), sleep)),
    "a nested job": ({ checkout }, log) => Session.run(checkout(sleep), { id: "inner", log })
  }
  it.effect.each(Object.keys(shapes))("lists its write in %s, which a worker undoes only after the closing", (shape) =>
    Effect.gen(function* () {
      const [log, shop] = [Log.memory(), makeShop()]
      const job = shapes[shape]!(shop, log)
      yield* Effect.forkChild(Inbox.work(log, shop.tools))
      const entries = yield* desert(log, job)
      assert.deepStrictEqual(
        entries.map(({ keeps, kind, review }) => [kind, review, keeps?.map(({ key }) => key)]),
        [["stalled", "unfinished", [...shop.rooms]]]
      )
      yield* Inbox.close(log, entries[0]!.id, "notHappened")
      yield* pass(4)
      assert.match(String(yield* play(log, job)), /so use a new id\W*$/)
      assert.deepStrictEqual([shop.rooms.size, shop.payments.size, yield* listAll(log)], [0, 0, []])
    })
  )

  it.effect("lists the open write that it made on 0.7, and not the kept one", () =>
    Effect.gen(function* () {
      const [earlier, log, { book, rooms, tools }] = [Log.memory(), Log.memory(), makeShop()]
      const job = Effect.andThen(
        Fanout.atomic(book),
        Fanout.atomic(Effect.all([book, Effect.sleep(5_000), book, sleep]))
      )
      yield* desert(earlier, job)
      const as07 = JSON.stringify(yield* earlier.read("s"), (key, value) =>
        ["isAtomic", "marks"].includes(key) ? undefined : value
      )
      JSON.parse(as07).forEach((yield* log.open("s")).append)
      const [entry] = yield* desert(log, job, 6)
      const [kept, ...open] = rooms
      assert.deepStrictEqual([open.length, entry!.keeps!.map(({ key }) => key)], [2, open])
      yield* Inbox.close(log, entry!.id, "notHappened")
      yield* Effect.raceFirst(Inbox.work(log, tools), pass(4))
      assert.deepStrictEqual([...rooms], [kept])
    })
  )

  it.effect("lists both writes in the stored ticks of a scope that 0.7 began and 0.8.0 continued", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ticks = JSON.parse(readFileSync(new URL("adoptedScope.json", import.meta.url), "utf8"))
      ticks.forEach((yield* log.open("j")).append)
      yield* TestClock.setTime(ticks.at(-1).time + 60_000)
      assert.deepStrictEqual(
        (yield* listAll(log))[0]!.keeps!.map(({ tool }) => tool),
        ["flight", "room"]
      )
    })
  )

  it.effect("has a write undone that was in flight inside a composite tool", () =>
    Effect.gen(function* () {
      const [log, { checkout, rooms, tools }] = [Log.memory(), makeShop()]
      const Whole = Tool.composite("whole", { tools, handler: () => Effect.orDie(checkout()) })
      const entries = yield* desert(log, Fanout.call(Whole), 0.05)
      yield* Inbox.close(log, entries.find(({ review }) => review)!.id, "notHappened")
      yield* Effect.raceFirst(Inbox.work(log, [Whole]), pass(10))
      assert.deepStrictEqual([rooms.size, yield* listAll(log)], [0, []])
    })
  )

  it.effect.each(["kept", "notHappened"] as const)(
    "ends when it is closed as %s, and a new request has one room",
    (as) =>
      Effect.gen(function* () {
        const { checkout, entry, log, payments, rooms, tools } = yield* stranded
        yield* pass(120, 60)
        yield* Inbox.close(log, entry.id, as, { by: "Ada" })
        assert.deepStrictEqual(
          (yield* Inbox.list(log)).items.map(({ kind, owner }) => [kind, owner]),
          as === "kept" ? [] : [["undo", "runtime"]]
        )
        assert.include((yield* Effect.flip(Inbox.close(log, entry.id, "kept"))).message, "by Ada")
        assert.strictEqual(yield* Session.status(log, "s"), "interrupted")
        yield* Effect.forkChild(Inbox.work(log, tools))
        yield* pass(4)
        yield* play(log, checkout(), { id: "next" })
        assert.deepStrictEqual([rooms.size, payments.size, yield* listAll(log)], [1, 1, []])
      })
  )

  it.effect("loses its entry when it continues, and a late closing says so", () =>
    Effect.gen(function* () {
      const { entry, job, log, payments, rooms } = yield* stranded
      yield* Effect.forkChild(Session.run(job, { id: "s", log }))
      yield* pass(60, 20)
      assert.isEmpty(yield* listAll(log))
      assert.include((yield* Effect.flip(Inbox.close(log, entry.id, "notHappened"))).message, "its job has continued")
      yield* pass(4_000, 1_000)
      assert.deepStrictEqual([rooms.size, payments.size], [1, 1])
    })
  )

  it.effect.each(["before", "after"])("tells a closing the truth if a run takes over %s its tick", (when) =>
    Effect.gen(function* () {
      const { entry, log } = yield* stranded
      const open = Effect.fnUntraced(function* (id: string) {
        const opened = yield* log.open(id)
        if (when === "before") yield* log.open(id)
        return { ...opened, flush: Effect.andThen(log.open(id), opened.flush) }
      })
      const closing = Inbox.close({ ...log, open }, entry.id, "kept")
      if (when === "after") assert.strictEqual((yield* closing).closed?.as, "kept")
      else assert.include((yield* Effect.flip(closing)).message, "its job has continued")
    })
  )

  it.effect.each([true, false])("alerts once after waitFor, with review: %s", (review) =>
    Effect.gen(function* () {
      const { log, tools } = yield* stranded
      const heard: Array<string> = []
      const onPerson = () => Effect.sync(() => heard.push("onPerson"))
      const logger = Logger.layer([Logger.make(({ logLevel }) => heard.push(logLevel))])
      yield* Effect.forkChild(
        Effect.provide(Inbox.work(log, tools, { review, onPerson, waitFor: "30 seconds" }), logger)
      )
      yield* pass(28)
      assert.isEmpty(heard)
      yield* pass(10)
      assert.deepStrictEqual(heard, [review ? "onPerson" : "Warn"])
    })
  )

  it.effect("waits for its question to expire", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Question.ask({ prompt: "Breakfast?", schema: Schema.Boolean, expires: "1 minute" })
      const entries = yield* desert(log, makeShop().checkout(Fanout.run(Plan.effect(ask, Contract.readOnly))))
      yield* pass(60, 60)
      assert.deepStrictEqual(
        [...entries, ...(yield* listAll(log))].map(({ kind }) => kind),
        ["question", "stalled"]
      )
    })
  )

  it.effect.each(["happened", "notHappened"] as const)("waits for its final call to be closed as %s", (as) =>
    Effect.gen(function* () {
      const [log, { book }] = [Log.memory(), makeShop()]
      const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => Effect.never })
      const entries = yield* desert(log, Fanout.atomic(Effect.andThen(book, Fanout.call(Pay, {}, { final: true }))))
      assert.deepStrictEqual(
        entries.map(({ kind }) => kind),
        ["doubt"]
      )
      yield* Inbox.close(log, entries[0]!.id, as)
      assert.deepStrictEqual(
        (yield* listAll(log)).map(({ tool }) => tool),
        // a job that has paid is still unfinished, but has nothing left to undo
        [as === "happened" ? "pay" : "book"]
      )
    })
  )

  it.effect("gets no entry outside a scope, after its scope, or after its final call", () =>
    Effect.gen(function* () {
      const { book, pay } = makeShop()
      for (const job of [
        Effect.all([book, sleep]),
        Effect.all([Fanout.atomic(book), sleep]),
        Fanout.atomic(Effect.all([book, pay, sleep]))
      ])
        assert.isEmpty(yield* desert(Log.memory(), job))
    })
  )

  it.effect("says what to do instead of a wrong verdict, a retry or a bad option", () =>
    Effect.gen(function* () {
      const { entry, log } = yield* stranded
      assert.include((yield* Effect.flip(Inbox.close(log, entry.id, "happened"))).message, "close it as kept")
      assert.include((yield* Effect.flip(Inbox.retry(log, entry.id))).message, "run its job again")
      for (const option of ["waitFor", "review"])
        assert.include((yield* Effect.flip(Inbox.work(log, [], { [option]: "soon" }))).message, option)
    })
  )
})

describe("a double click", () => {
  const twice = (job: Job) =>
    Effect.tap(Effect.sync(Log.memory), (log) => Effect.forEach(["first", "second"], (id) => play(log, job, { id })))

  it.effect("lists the second room, and lets onPerson close it", () =>
    Effect.gen(function* () {
      const { checkout, rooms, tools } = makeShop()
      const log = yield* twice(checkout())
      assert.deepStrictEqual(
        (yield* listAll(log)).map(({ kind, owner, review, session }) => [kind, review, owner, session]),
        [["undo", "doubled", "person", "second"]]
      )
      assert.isEmpty((yield* Inbox.list(log, { review: false })).items)
      yield* Effect.forkChild(Inbox.work(log, tools, { onPerson: ({ id }) => Inbox.close(log, id, "kept") }))
      yield* pass(2)
      assert.deepStrictEqual(
        [rooms.size, yield* listAll(log), (yield* Inbox.list(log, { closed: true, review: false })).items],
        [2, [], []]
      )
    })
  )

  it.effect.each([1, 2, 3, 4])("never cancels the paid room for a second request that dies after tick %i", (ticks) =>
    Effect.gen(function* () {
      const [log, { pay, payments }] = [Log.memory(), makeShop()]
      let undos = 0
      const Book = Tool.make("book", {
        parameters: Schema.Struct({ trip: Schema.String }),
        contract: Contract.once(["trip"]),
        handler: () => Effect.sleep(100),
        compensate: () => Effect.sync(() => undos++)
      })
      const job = Fanout.atomic(Effect.andThen(Fanout.call(Book, trip), pay))
      yield* Effect.forkChild(Session.run(job, { id: "first", log }))
      yield* pass(0.05, 0.05)
      yield* play(dyingAfter(ticks, log), job, { id: "second" })
      yield* pass(30, 5)
      const onPerson = ({ id }: Inbox.Entry) => Inbox.close(log, id, "notHappened")
      yield* Effect.raceFirst(Inbox.work(log, [Book], { review: true, waitFor: 0, onPerson }), pass(10))
      assert.deepStrictEqual([undos, payments.size, yield* listAll(log)], [0, 1, []])
    })
  )

  it.effect("lists no write that has once, is idempotent, or has an explicit key", () =>
    Effect.gen(function* () {
      for (const booking of [Contract.once(["trip"]), Contract.make({ effect: "mutating", repeat: "natural" })])
        assert.isEmpty(yield* listAll(yield* twice(makeShop({ booking }).checkout())))
      const { Book, pay } = makeShop()
      const keyed = Fanout.run(Plan.call(Book, trip, { idempotencyKey: "oslo" }))
      assert.isEmpty(yield* listAll(yield* twice(Fanout.atomic(Effect.andThen(keyed, pay)))))
    })
  )
})
