/** The job of a `Program` keeps an atomic scope open while the service of a read is away. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { play } from "../../inbox/support.ts"
import { makeBank, makeRunner, Status } from "./bank.ts"

type Job = Effect.Effect<unknown, unknown>

const makeHotel = (status = 503) => {
  const hotel = { isDown: true, ledger: [] as Array<string> }
  const Book = Tool.make("book", {
    contract: Contract.request(),
    handler: () => Effect.sync(() => void hotel.ledger.push("book")),
    compensate: () => Effect.sync(() => hotel.ledger.push("cancel"))
  })
  const ask = Effect.suspend(() => (hotel.isDown ? Effect.fail({ status }) : Effect.void))
  const Quote = Tool.make("quote", { failure: Status, contract: Contract.readOnly, handler: () => ask })
  const book = Fanout.call(Book)
  const bookThen = (rest: Job): Job => Fanout.atomic(Effect.andThen(book, rest))
  return { ask, Book, bookThen, hotel, Quote, quote: Fanout.call(Quote) }
}

type Hotel = ReturnType<typeof makeHotel>

describe("the scope stays open, and the read is tried again,", () => {
  const jobs: Record<string, (hotel: Hotel) => Job> = {
    "after its outage": ({ bookThen, quote }) => bookThen(quote),
    "if the code turns the outage into a defect": ({ bookThen, quote }) => bookThen(Effect.orDie(quote)),
    "if it is a step": ({ ask, bookThen }) =>
      bookThen(Session.step("quote", ask, { success: Schema.Void, failure: Status })),
    "after its timeout": ({ ask, bookThen }) => {
      const handler = () => Effect.catch(ask, () => Effect.never)
      return bookThen(Fanout.call(Tool.make("quote", { contract: Contract.readOnly, timeout: 500, handler })))
    },
    "beside another read": ({ bookThen, quote }) => bookThen(Effect.all([quote, quote], { concurrency: 2 })),
    "in a nested scope": ({ bookThen, quote }) => Fanout.atomic(bookThen(quote)),
    "in a nested scope without a write": ({ bookThen, quote }) => bookThen(Fanout.atomic(quote)),
    "whatever its fallback would do": ({ bookThen, quote }) => bookThen(Effect.mapError(quote, () => "no price")),
    "under a timeout": ({ bookThen, quote }) => Effect.timeout(bookThen(quote), "1 hour"),
    "in a composite tool": ({ Book, bookThen, Quote, quote }) =>
      Fanout.call(
        Tool.composite("trip", { tools: [Book, Quote], handler: () => Effect.orDie(Effect.asVoid(bookThen(quote))) })
      )
  }
  it.effect.each(Object.keys(jobs))("%s", (name) =>
    Effect.gen(function* () {
      const parts = makeHotel()
      const { bank, pay } = makeBank([])
      const job = Effect.andThen(jobs[name]!(parts), pay)
      const { entries, run } = makeRunner()
      assert.deepStrictEqual([yield* run(job), yield* run(job), parts.hotel.ledger], ["service", "service", ["book"]])
      parts.hotel.isDown = false
      assert.deepStrictEqual([yield* run(job), yield* run(job)], ["succeeded", "succeeded"])
      assert.deepStrictEqual([parts.hotel.ledger, bank.charges.length, yield* entries], [["book"], 1, []])
    })
  )
})

describe("the scope undoes at once", () => {
  const jobs: Record<string, (hotel: Hotel) => Job> = {
    "after the retries of the call": ({ bookThen, Quote }) => bookThen(Fanout.call(Quote, undefined, { retry: 1 })),
    "under Plan.deadline": ({ bookThen, Quote }) => bookThen(Fanout.run(Plan.deadline(Plan.call(Quote), "1 minute"))),
    "if the read is refused for good": ({ bookThen }) => bookThen(makeHotel(404).quote)
  }
  it.effect.each(Object.keys(jobs))("%s", (name) =>
    Effect.gen(function* () {
      const parts = makeHotel()
      const job = Effect.ignore(jobs[name]!(parts))
      const { run } = makeRunner()
      assert.deepStrictEqual([yield* run(job), yield* run(job)], ["succeeded", "succeeded"])
      assert.deepStrictEqual(parts.hotel.ledger, ["book", "cancel"])
    })
  )

  it.effect("outside a Program", () =>
    Effect.gen(function* () {
      const { bookThen, hotel, quote } = makeHotel()
      yield* play(makeRunner().log, bookThen(quote))
      assert.deepStrictEqual(hotel.ledger, ["book", "cancel"])
    })
  )
})

it.effect("a timeout inside the scope ends the wait", () =>
  Effect.gen(function* () {
    const { bookThen, hotel, quote } = makeHotel()
    assert.deepStrictEqual(
      [yield* makeRunner().finish(bookThen(Effect.ignore(Effect.timeout(quote, "2 seconds")))), hotel.ledger],
      ["succeeded", ["book"]]
    )
  })
)

it.effect("the wait cuts off no write beside the scope", () =>
  Effect.gen(function* () {
    const { bookThen, hotel, quote } = makeHotel()
    const handler = () =>
      Effect.delay(
        Effect.sync(() => void hotel.ledger.push("mail")),
        2_000
      )
    const mail = Fanout.call(Tool.make("mail", { contract: Contract.request(), handler }))
    const job = Effect.all([Effect.ignore(bookThen(quote)), mail], { concurrency: 2 })
    assert.deepStrictEqual([yield* makeRunner().run(job), hotel.ledger], ["service", ["book", "mail"]])
  })
)

it.effect("the scope stays open after a crash right after the read's failure", () =>
  Effect.gen(function* () {
    const { bookThen, hotel, quote } = makeHotel()
    const [first, second] = [makeRunner(), makeRunner()]
    yield* first.run(bookThen(quote))
    const copy = yield* second.log.open("job")
    for (const tick of (yield* first.log.read("job")).slice(0, -1)) copy.append(tick)
    yield* copy.flush
    hotel.isDown = false
    assert.deepStrictEqual([yield* second.finish(bookThen(quote)), hotel.ledger], ["succeeded", ["book"]])
  })
)
