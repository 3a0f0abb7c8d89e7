/** The job of a `Program` is stopped during the final call of its atomic scope, or as that scope ends. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import { pass } from "../../inbox/support.ts"
import { dyingLog } from "../process.ts"
import { makeRunner, Status } from "./bank.ts"

/** The bank answers after a second: with `status`, or else by charging. */
const makeShop = (status?: number) => {
  const shop = { isBooked: false, isCharged: false, row: "open", warnings: [] as Array<string> }
  const Book = Tool.make("book", {
    contract: Contract.make({ effect: "additive", repeat: "natural" }),
    handler: () => Effect.sync(() => void (shop.isBooked = true)),
    compensate: () => Effect.sync(() => (shop.isBooked = false))
  })
  const charge = Effect.sync(() => void (shop.isCharged = true))
  const Pay = Tool.make("pay", {
    contract: Contract.request({ isAnswer: Contract.isPlainRefusal }),
    failure: Status,
    handler: () => Effect.delay(status === undefined ? charge : Effect.fail({ status }), "1 second")
  })
  const book = Fanout.call(Book)
  const logger = Logger.layer([Logger.make(({ message }) => shop.warnings.push(String(message)))])
  const pay = Fanout.call(Pay, {}, { final: true })
  const checkout = Fanout.atomic(Effect.all([book, pay, Effect.sleep("1 day")]))
  return { book, checkout: Effect.provide(checkout, logger), logger, pay, shop }
}

describe("a stop that meets a final call", () => {
  const stopDuringPayment = Effect.fnUntraced(function* (status?: number) {
    const { checkout, shop } = makeShop(status)
    const { entries, log, run } = makeRunner()
    const job = yield* Effect.forkChild(run(checkout))
    yield* Effect.sleep(500)
    yield* Session.stop(log, "job")
    yield* Fiber.join(job)
    return { ...shop, entries: (yield* entries).map(({ kind, tool }) => `${kind} ${tool}`) }
  })

  it.effect("warns that it has undone nothing, if the call succeeds", () =>
    Effect.map(stopDuringPayment(), ({ isBooked, isCharged, warnings }) => {
      assert.deepStrictEqual([isBooked, isCharged, warnings.length], [true, true, 1])
      assert.match(warnings[0]!, /job job was stopped too late to undo its atomic scope: its final call "pay"/)
    })
  )

  it.effect("undoes the scope in silence, if the call is declined", () =>
    Effect.map(stopDuringPayment(402), ({ entries, isBooked, warnings }) =>
      assert.deepStrictEqual([isBooked, warnings, entries], [false, [], []])
    )
  )

  it.effect("leaves a call in doubt to the inbox", () =>
    Effect.map(stopDuringPayment(504), ({ entries, isBooked, warnings }) =>
      assert.deepStrictEqual([isBooked, warnings, entries], [true, [], ["doubt pay"]])
    )
  )

  it.effect("warns in a later process too, but not of a suspension", () =>
    Effect.gen(function* () {
      const { checkout, shop } = makeShop()
      const { log, run } = makeRunner()
      yield* run(checkout)
      assert.deepStrictEqual([shop.isCharged, shop.warnings], [true, []])
      yield* Session.stop(log, "job")
      yield* run(checkout)
      assert.deepStrictEqual([shop.isBooked, shop.warnings.length], [true, 1])
    })
  )
})

// This job follows "Refuse a cancel once the payment has begun" in docs/cancel.md.
describe.each([
  ["succeeds", undefined],
  ["is declined", 402],
  ["loses its response", 504]
])("an order that claims its row before a payment that %s", (_, status) => {
  const cancelAt = Effect.fnUntraced(function* (millis: number, asksRow: boolean) {
    const { book, logger, pay, shop } = makeShop(status)
    const claim = (state: string) =>
      Effect.sync(() => {
        if (shop.row === "open") shop.row = state
        return shop.row === state
      })
    const markCancelled = Effect.sync(() => {
      if (["open", "cancelling"].includes(shop.row)) shop.row = "cancelled"
    })
    const order = Effect.gen(function* () {
      yield* book
      yield* Effect.sleep(500)
      const mayPay = yield* Session.step("begin to pay", Effect.delay(claim("paying"), 500), {
        success: Schema.Boolean
      })
      if (!mayPay) return yield* Effect.fail("cancelled")
      yield* pay
    }).pipe(
      Fanout.atomic,
      Effect.onInterrupt(() => Session.step("set cancelled", markCancelled, { success: Schema.Void })),
      Effect.provide(logger)
    )
    const { log, run } = makeRunner()
    const running = yield* Effect.forkChild(run(order))
    yield* Effect.sleep(millis)
    if (!asksRow || (yield* claim("cancelling"))) yield* Session.stop(log, "job")
    yield* Fiber.join(running)
    return shop
  })

  describe.each([
    ["the customer", true],
    ["an operator", false]
  ])("and is cancelled by %s", (_, asksRow) => {
    it.effect.each([250, 750])("keeps nothing after a cancel at %i ms", (millis) =>
      Effect.map(cancelAt(millis, asksRow), ({ isBooked, isCharged, row }) =>
        assert.deepStrictEqual([row, isBooked, isCharged], ["cancelled", false, false])
      )
    )

    it.effect("does not say cancelled after a cancel during the payment", () =>
      Effect.map(cancelAt(1_500, asksRow), ({ isBooked, isCharged, row }) =>
        assert.deepStrictEqual([row, isBooked, isCharged], ["paying", status !== 402, status === undefined])
      )
    )
  })
})

// This job has the shape of the example in docs/cancel.md.
describe.each(["shipped", "expired"])("the row of a job that would have ended as %s", (end) => {
  const makeShipment = () => {
    const { book, shop } = makeShop()
    const setState = (state: string) =>
      Session.step(`set ${state}`, Effect.sync(() => void (shop.row = state)).pipe(Effect.delay(500)), {
        success: Schema.Void
      })
    const pickUp = end === "shipped" ? Effect.sleep(500) : Effect.delay(Effect.fail("no courier"), 500)
    const job = Fanout.atomic(Effect.all([Effect.orDie(book), pickUp, setState("shipped")])).pipe(
      Effect.catch(() => setState("expired")),
      Effect.onInterrupt(() => setState("cancelled"))
    )
    const assertRowIsTrue = () => assert.include(shop.isBooked ? ["shipped"] : ["expired", "cancelled"], shop.row)
    return { assertRowIsTrue, job }
  }

  it.effect.each([250, 500, 750, 1_000, 1_250])("stays true after a stop at %i ms", (millis) =>
    Effect.gen(function* () {
      const { assertRowIsTrue, job } = makeShipment()
      const { log, run } = makeRunner()
      const running = yield* Effect.forkChild(Effect.andThen(run(job), pass(1)))
      yield* Effect.sleep(millis)
      yield* Session.stop(log, "job")
      yield* Fiber.join(running)
      assertRowIsTrue()
    })
  )

  // A job that ships appends its seventh tick (the scope is kept) and its eighth (the job has succeeded) in one
  // synchronous step, so an SQL log commits them together. If only the seventh were stored, a stop would write "cancelled".
  const tickCounts = [1, 2, 3, 4, 5, 6, 7, 8, 9].filter((count) => end !== "shipped" || count !== 7)

  it.effect.each(tickCounts)("stays true after a crash that leaves %i ticks, and a stop", (tickCount) =>
    Effect.gen(function* () {
      const { assertRowIsTrue, job } = makeShipment()
      const log = Log.memory()
      const dying = dyingLog(log, tickCount)
      yield* makeRunner(dying.log).run(job, "job", dying.isAlive)
      yield* pass(2)
      yield* Session.stop(log, "job")
      yield* makeRunner(log).finish(job)
      assertRowIsTrue()
    })
  )
})
