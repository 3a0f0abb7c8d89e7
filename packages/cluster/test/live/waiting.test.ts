/** A runner wakes and stops the jobs that wait, although nobody sends another request. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { findInboxIndex } from "@toolscope/core/internal/shared/runners"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Program, Runner } from "../../src/index.ts"

const Trip = Program.make("Trip", { input: Schema.String })

const makeShop = () => {
  const ledger: Array<string> = []
  const latches = { booked: Latch.makeUnsafe(), released: Latch.makeUnsafe(), paid: Latch.makeUnsafe() }
  const note = (entry: keyof typeof latches) => () =>
    Effect.sync(() => {
      ledger.push(entry)
      latches[entry].openUnsafe()
    })
  const contract = Contract.request()
  const book = Fanout.call(Tool.make("book", { contract, handler: note("booked"), compensate: note("released") }))
  const pay = Fanout.call(
    Tool.make("pay", { contract, approval: "always", handler: note("paid") }),
    {},
    { final: true }
  )
  return { ledger, ...latches, book, pay }
}

const withRunner = (code: Effect.Effect<unknown, unknown, Log.Current>) => {
  const job = Effect.flatMap(Runner.Runner, ({ log }) => Effect.provideService(code, Log.Current, log))
  const program = Trip.layer(() => Effect.asVoid(Effect.orDie(job)))
  return Effect.provide(Layer.provideMerge(program, Runner.sqlite(":memory:")))
}

it.live("a timeout around an approval undoes the booking at the wakeAt of the suspension", () => {
  const { book, ledger, pay, released } = makeShop()
  const trip = Effect.ignore(Fanout.atomic(Effect.andThen(book, Effect.timeout(pay, "1 second"))))
  return Effect.gen(function* () {
    const { reason } = yield* Effect.flip(Trip.run("trip", ""))
    assert(reason._tag === "Suspended" && reason.wakeAt !== undefined)
    yield* released.await
    assert.isAtLeast(Date.now(), reason.wakeAt - 1)
    assert.deepStrictEqual(ledger, ["booked", "released"])
  }).pipe(withRunner(trip))
})

it.live("stop tells whether it has stopped a job", () => {
  const { book, ledger, pay, released } = makeShop()
  return Effect.gen(function* () {
    assert.isFalse(yield* Trip.stop("trip"))
    yield* Effect.flip(Trip.run("trip", ""))
    assert.isTrue(yield* Trip.stop("trip"))
    yield* released.await
    assert.strictEqual((yield* Effect.flip(Trip.run("trip", ""))).reason._tag, "Stopped")
    assert.isFalse(yield* Trip.stop("trip"))
    assert.deepStrictEqual(ledger, ["booked", "released"])
  }).pipe(withRunner(Fanout.atomic(Effect.andThen(book, pay))))
})

it.live("a stop from a process without a runner reaches a job in a long sleep", () => {
  const { book, booked, ledger, pay, released } = makeShop()
  return Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    yield* Effect.andThen(Trip.start("trip", ""), booked.await)
    yield* Effect.repeat(Effect.delay(log.read("trip"), 100), { until: (ticks) => "wakeAt" in Object(ticks.at(-1)) })
    // through another object, the stop does not find the job that runs here
    assert.isTrue(yield* Session.stop({ ...log }, "trip"))
    yield* released.await
    assert.deepStrictEqual(ledger, ["booked", "released"])
  }).pipe(withRunner(Fanout.atomic(Effect.andThen(book, Effect.delay(pay, "30 days")))))
})

it.live("an answer to a nested job wakes the Program around it", () => {
  const { paid, pay } = makeShop()
  const trip = Session.resumable(Fanout.atomic(pay), "inner")
  return Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    assert.strictEqual((yield* Effect.flip(Trip.run("trip", ""))).reason._tag, "Suspended")
    for (const { id } of yield* Session.questions(log, "inner")) yield* Session.answer(log, "inner", id, true)
    yield* paid.await
    yield* Trip.run("trip", "")
  }).pipe(withRunner(trip))
})

it.live("an answer in the runner's process continues the job without a round of the inbox's worker", () => {
  const { paid, pay } = makeShop()
  return Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    Object.assign(findInboxIndex(log)!, { due: () => Effect.succeed([]) })
    yield* Effect.flip(Trip.run("trip", ""))
    for (const { id } of yield* Session.questions(log, "trip")) yield* Session.answer(log, "trip", id, true)
    yield* Effect.timeout(paid.await, "10 seconds")
  }).pipe(withRunner(Fanout.atomic(pay)))
})
