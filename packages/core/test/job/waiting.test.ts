/** A job that waits sees real time, can be woken, and can be stopped by its id. Each `run` stands for another process. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Session, SessionError, Tool } from "@toolscope/core"
import type { Question } from "@toolscope/core/Question"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

const hour = 3_600_000

const makeShop = () => {
  const log = Log.memory()
  const ledger: Array<string> = []
  const note = (entry: string) => () => Effect.sync(() => void ledger.push(entry))
  const contract = Contract.request()
  const Book = Tool.make("book", { contract, handler: note("booked"), compensate: note("released") })
  const Pay = Tool.make("pay", { contract, approval: "always", handler: note("paid") })
  const Remind = Tool.make("remind", { contract, handler: () => Effect.delay(Effect.suspend(note("reminded")), 1_500) })
  const job = <A, E>(id: string, code: Effect.Effect<A, E>) =>
    Effect.provideService(Session.resumable(code, id), Log.Current, log)
  const approve = Effect.fnUntraced(function* (id: string) {
    const [question] = yield* Session.questions(log, id)
    yield* Session.answer(log, id, question!.id, true)
  })
  const [book, pay, remind] = [Fanout.call(Book), Fanout.call(Pay), Fanout.call(Remind)]
  const checkout = Fanout.atomic(Effect.andThen(book, Fanout.call(Pay, {}, { final: true })))
  return { log, ledger, job, approve, book, pay, remind, checkout }
}

/** Runs a job while the clock advances, and returns the tag of its error, or `Succeeded`. */
const run = Effect.fnUntraced(function* (job: Effect.Effect<unknown, { readonly _tag: string }>) {
  const fiber = yield* Effect.forkChild(
    Effect.match(job, { onFailure: ({ _tag }) => _tag, onSuccess: () => "Succeeded" })
  )
  for (let steps = 0; steps < 50 && fiber.pollUnsafe() === undefined; steps++) {
    yield* Effect.repeat(Effect.yieldNow, { times: 60 })
    if (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(250)
  }
  assert.isDefined(fiber.pollUnsafe(), "the job hangs")
  return yield* Fiber.join(fiber)
})

const pass = (time: Duration.Input) => TestClock.adjust(time)

/** The same approval, in the job itself and at two depths below it. `asker` is the job that has the question. */
const depths = [
  { name: "in the job", asker: "job", nest: <A, E>(_: Shop, code: Effect.Effect<A, E>) => code },
  {
    name: "in a nested job",
    asker: "inner",
    nest: <A, E>({ job }: Shop, code: Effect.Effect<A, E>) => job("inner", code)
  },
  {
    name: "two jobs down",
    asker: "inner",
    nest: <A, E>({ job }: Shop, code: Effect.Effect<A, E>) => job("middle", job("inner", code))
  }
] as const

type Shop = ReturnType<typeof makeShop>
type Code = Effect.Effect<unknown, { readonly _tag: string }>

for (const depth of depths) {
  const { asker, name } = depth
  const nest: (shop: Shop, code: Code) => Code = depth.nest

  describe(`a timeout around an approval ${name}`, () => {
    const start = Effect.gen(function* () {
      const shop = makeShop()
      const offer = shop.job("job", Effect.timeout(nest(shop, shop.pay), "1 hour"))
      const suspended = yield* Effect.flip(offer)
      assert.instanceOf(suspended, SessionError.Suspended)
      assert.strictEqual(suspended.wakeAt, hour)
      return { ...shop, offer }
    })

    it.effect("refuses a late yes with the reason, and fires in every later run", () =>
      Effect.gen(function* () {
        const { approve, ledger, offer } = yield* start
        yield* pass("1 day")
        const { message } = yield* Effect.flip(approve(asker))
        assert.include(message, "a timeout of its job ended at 1970-01-01T01:00:00.000Z")
        assert.deepStrictEqual([yield* run(offer), yield* run(offer), ledger], ["TimeoutError", "TimeoutError", []])
      })
    )

    it.effect("ignores a late yes that an earlier release has accepted", () =>
      Effect.gen(function* () {
        const { ledger, log, offer } = yield* start
        yield* pass("1 day")
        const [{ askedAt, id }] = (yield* Session.questions(log, asker)) as [Question]
        yield* log.post(asker, { question: id, askedAt, reply: { answer: true } })
        assert.deepStrictEqual([yield* run(offer), ledger], ["TimeoutError", []])
      })
    )

    it.effect("lets a yes in time win, although the job reads it late", () =>
      Effect.gen(function* () {
        const { approve, ledger, offer } = yield* start
        yield* pass("59 minutes")
        yield* approve(asker)
        yield* pass("1 day")
        assert.deepStrictEqual([yield* run(offer), yield* run(offer), ledger], ["Succeeded", "Succeeded", ["paid"]])
      })
    )

    it.effect("is not renewed by runs that only find the question open", () =>
      Effect.gen(function* () {
        const { offer } = yield* start
        for (const _ of [1, 2]) {
          yield* pass("25 minutes")
          assert.strictEqual(yield* run(offer), "Suspended")
        }
        yield* pass("25 minutes")
        assert.strictEqual(yield* run(offer), "TimeoutError")
      })
    )

    it.effect("makes the job due, until it has run", () =>
      Effect.gen(function* () {
        const { log, offer } = yield* start
        yield* pass("59 minutes")
        assert.deepStrictEqual(yield* Session.due(log), [])
        yield* pass("2 minutes")
        assert.deepStrictEqual(yield* Session.due(log), ["job"])
        yield* run(offer)
        assert.deepStrictEqual(yield* Session.due(log), [])
      })
    )
  })

  describe(`an approval ${name}`, () => {
    it.effect("still takes a yes after a sleep beside it has ended, and what came first happens first", () =>
      Effect.gen(function* () {
        const shop = makeShop()
        const reminder = Effect.andThen(Effect.delay(shop.remind, "1 hour"), Effect.never)
        const offer = shop.job("job", Effect.raceFirst(nest(shop, shop.pay), reminder))
        assert.strictEqual(yield* run(offer), "Suspended")
        yield* pass("1 day")
        yield* shop.approve(asker)
        assert.deepStrictEqual([yield* run(offer), shop.ledger], ["Succeeded", ["reminded", "paid"]])
      })
    )

    it.effect("makes the outermost job due with its answer", () =>
      Effect.gen(function* () {
        const shop = makeShop()
        const offer = shop.job("job", nest(shop, shop.pay))
        yield* run(offer)
        yield* shop.approve(asker)
        yield* pass("5 seconds")
        assert.deepStrictEqual(yield* Session.due(shop.log), ["job"])
        assert.deepStrictEqual([yield* run(offer), yield* Session.due(shop.log)], ["Succeeded", []])
      })
    )

    it.effect("lets the job's clock show the days that it took, also in a replay", () =>
      Effect.gen(function* () {
        const shop = makeShop()
        const hours: Array<number> = []
        const code = Effect.gen(function* () {
          const quotedAt = yield* Clock.currentTimeMillis
          yield* shop.book
          yield* nest(shop, shop.pay)
          hours.push(Math.round(((yield* Clock.currentTimeMillis) - quotedAt) / hour))
          yield* shop.book
        })
        yield* run(shop.job("job", code))
        yield* pass("3 days")
        yield* shop.approve(asker)
        yield* run(shop.job("job", code))
        yield* pass("1 day")
        yield* run(shop.job("job", code))
        assert.deepStrictEqual(hours, [72, 72])
      })
    )

    for (const limit of ["Infinity", "1 hour"] as const)
      it.effect(
        `is withdrawn by a stop, after which every run only undoes and fails as Stopped (timeout ${limit})`,
        () =>
          Effect.gen(function* () {
            const shop = makeShop()
            const { ledger, log } = shop
            const checkout = nest(shop, shop.checkout)
            const limited = limit === "Infinity" ? checkout : Effect.timeout(checkout, limit)
            const trip = shop.job(
              "job",
              Effect.catch(limited, () => shop.remind)
            )
            // the job above would catch the `Suspended` of a nested job
            yield* run(shop.job("job", limited))
            assert.isTrue(yield* Session.stop(log, "job"))
            assert.include((yield* Effect.flip(shop.approve(asker))).message, "its job was stopped")
            const listReviews = Effect.map(Inbox.list(log, { review: true }), ({ items }) =>
              items.map(({ tool }) => tool)
            )
            assert.deepStrictEqual(yield* listReviews, ["book"])
            yield* pass("5 seconds")
            assert.deepStrictEqual(yield* Session.due(log), ["job"])

            assert.deepStrictEqual([yield* run(trip), yield* run(trip)], ["Stopped", "Stopped"])
            assert.deepStrictEqual(ledger, ["booked", "released"])
            assert.strictEqual(yield* Session.status(log, "job"), "interrupted")
            assert.deepStrictEqual([yield* listReviews, yield* Session.due(log)], [[], []])
            assert.isFalse(yield* Session.stop(log, "job"))
          })
      )
  })
}

it.effect("a job that catches the suspension of a nested job stores the end of its timeout, and replays", () =>
  Effect.gen(function* () {
    const { book, job, ledger, pay } = makeShop()
    const batch = job("job", Effect.andThen(Effect.exit(Effect.timeout(job("inner", pay), "1 hour")), book))
    assert.deepStrictEqual([yield* run(batch), yield* run(batch), ledger], ["Succeeded", "Succeeded", ["booked"]])
  })
)

it.effect("a job is suspended with its nested job, although it turns the errors of that job into defects", () =>
  Effect.gen(function* () {
    const { job, ledger, pay } = makeShop()
    const offer = job("job", Effect.timeout(Effect.orDie(job("inner", pay)), "1 hour"))
    assert.strictEqual(yield* run(offer), "Suspended")
    yield* pass("1 day")
    assert.deepStrictEqual([yield* run(offer), ledger], ["TimeoutError", []])
  })
)

it.effect("timeouts that begin after a question do not keep it from being answered", () =>
  Effect.gen(function* () {
    const { approve, job, ledger, pay } = makeShop()
    const offer = job("job", Effect.raceFirst(pay, Effect.forever(Effect.timeoutOption(Effect.never, "1 hour"))))
    yield* run(offer)
    yield* pass("90 minutes")
    assert.strictEqual(yield* run(offer), "Suspended")
    yield* pass("90 minutes")
    yield* approve("job")
    assert.deepStrictEqual([yield* run(offer), ledger], ["Succeeded", ["paid"]])
  })
)

describe("a sleep that has ended beside an approval", () => {
  const sleep = Effect.sleep("1 hour")
  const giveUp = Effect.andThen(sleep, Effect.fail({ _tag: "TooLate" }))
  const cases: Record<string, readonly [make: (pay: Code) => Code, takesYes: boolean]> = {
    race: [(pay) => Effect.race(pay, sleep), false],
    "race, with a value": [(pay) => Effect.race(Effect.map(Effect.as(sleep, 1), String), pay), false],
    "raceFirst, with an error": [(pay) => Effect.raceFirst(pay, giveUp), false],
    "raceFirst, with a generator": [
      (pay) =>
        Effect.raceFirst(
          pay,
          Effect.gen(function* () {
            yield* sleep
            return "expired"
          })
        ),
      false
    ],
    "race, which ignores an error": [(pay) => Effect.race(pay, giveUp), true],
    all: [(pay) => Effect.all([pay, sleep], { concurrency: 2 }), true],
    "a fork": [(pay) => Effect.andThen(Effect.forkDetach(sleep), pay), true]
  }
  for (const [name, [make, takesYes]] of Object.entries(cases))
    it.effect(`${takesYes ? "takes" : "refuses"} a later yes: ${name}`, () =>
      Effect.gen(function* () {
        const { approve, job, ledger, pay } = makeShop()
        const offer = job("job", make(pay))
        assert.strictEqual(yield* run(offer), "Suspended")
        yield* pass("1 day")
        assert.strictEqual(yield* Effect.isSuccess(approve("job")), takesYes)
        assert.notStrictEqual(yield* run(offer), "Suspended")
        assert.deepStrictEqual(ledger, takesYes ? ["paid"] : [])
      })
    )
})

it.effect("a read's 503 beside an open question is no result, and the question opens again", () =>
  Effect.gen(function* () {
    const { approve, job, ledger, pay } = makeShop()
    let reads = 0
    const handler = () => (++reads === 1 ? Effect.fail({ status: 503 }) : Effect.void)
    const Read = Tool.make("read", { contract: Contract.readOnly, failure: Schema.Any, handler })
    const order = job("job", Effect.all([pay, Fanout.call(Read)], { concurrency: 2 }))
    yield* run(order)
    assert.strictEqual(yield* run(order), "Suspended")
    yield* approve("job")
    assert.deepStrictEqual([yield* run(order), reads, ledger], ["Succeeded", 2, ["paid"]])
  })
)

it.effect("a failed read that the job has ignored does not reopen a question that a timeout has closed", () =>
  Effect.gen(function* () {
    const { job, log, pay } = makeShop()
    const handler = () => Effect.fail({ status: 503 })
    const Read = Tool.make("read", { contract: Contract.readOnly, failure: Schema.Any, handler })
    const both = Effect.all([pay, Effect.ignore(Fanout.call(Read))], { concurrency: 2 })
    const order = job("job", Effect.timeout(both, "1 hour"))
    assert.strictEqual(yield* run(order), "Suspended")
    yield* pass("1 day")
    assert.deepStrictEqual([yield* run(order), yield* run(order)], ["TimeoutError", "TimeoutError"])
    assert.strictEqual(yield* Session.status(log, "job"), "failed")
  })
)

describe("a long sleep", () => {
  const sleepAndLeave = (job: Effect.Effect<unknown, unknown>) =>
    Effect.flatMap(Effect.forkChild(job), (fiber) => Effect.andThen(pass("1 minute"), Fiber.interrupt(fiber)))

  it.effect("counts the time without a process", () =>
    Effect.gen(function* () {
      const { book, job, ledger, log } = makeShop()
      const later = job("job", Effect.delay(book, "1 day"))
      yield* sleepAndLeave(later)
      yield* pass("1 day")
      assert.deepStrictEqual([yield* Session.due(log), yield* run(later), ledger], [["job"], "Succeeded", ["booked"]])
    })
  )

  it.effect("in a nested job makes the job around it due", () =>
    Effect.gen(function* () {
      const { book, job, ledger, log } = makeShop()
      const later = job("job", job("inner", Effect.delay(book, "1 day")))
      yield* sleepAndLeave(later)
      yield* pass("1 day")
      assert.deepStrictEqual([yield* Session.due(log), yield* run(later), ledger], [["job"], "Succeeded", ["booked"]])
    })
  )

  it.effect("in a nested job counts towards the timeout around that job", () =>
    Effect.gen(function* () {
      const { book, job, ledger } = makeShop()
      const later = job("job", Effect.timeout(job("inner", Effect.delay(book, "1 day")), "1 hour"))
      yield* sleepAndLeave(later)
      yield* pass("2 days")
      assert.deepStrictEqual([yield* run(later), ledger], ["TimeoutError", []])
    })
  )
})

describe("Session.stop", () => {
  it.effect("ends a job that runs in this process", () =>
    Effect.gen(function* () {
      const { book, job, ledger, log } = makeShop()
      const trip = yield* Effect.forkChild(job("job", Fanout.atomic(Effect.andThen(book, Effect.delay(book, "1 day")))))
      yield* pass("1 minute")
      assert.isTrue(yield* Session.stop(log, "job"))
      assert.strictEqual(yield* run(Fiber.join(trip)), "Stopped")
      assert.deepStrictEqual(ledger, ["booked", "released"])
    })
  )

  it.effect("from another process ends the job around a nested job that sleeps, although it catches every error", () =>
    Effect.gen(function* () {
      const { book, job, ledger, log } = makeShop()
      const trip = job("job", Effect.andThen(Effect.ignore(job("inner", Effect.sleep("1 hour"))), book))
      const running = yield* Effect.forkChild(trip)
      yield* pass("1 minute")
      assert.isTrue(yield* Session.stop({ ...log }, "job"))
      yield* pass("1 hour")
      assert.deepStrictEqual([yield* run(Fiber.join(running)), yield* run(trip), ledger], ["Stopped", "Stopped", []])
    })
  )

  it.effect("keeps a yes that the job has not read from acting", () =>
    Effect.gen(function* () {
      const { approve, checkout, job, ledger, log } = makeShop()
      yield* run(job("job", checkout))
      yield* approve("job")
      assert.isTrue(yield* Session.stop(log, "job"))
      assert.deepStrictEqual([yield* run(job("job", checkout)), ledger], ["Stopped", ["booked", "released"]])
    })
  )

  it.effect("ends a job that has failed for now, instead of letting it try again", () =>
    Effect.gen(function* () {
      const { book, job, ledger, log } = makeShop()
      let reads = 0
      const handler = () => (++reads === 1 ? Effect.fail({ status: 503 }) : Effect.void)
      const Read = Tool.make("read", { contract: Contract.readOnly, failure: Schema.Any, handler })
      const order = job("job", Effect.andThen(Fanout.call(Read), book))
      yield* run(order)
      assert.isTrue(yield* Session.stop(log, "job"))
      assert.deepStrictEqual([yield* run(order), yield* run(order), reads, ledger], ["Stopped", "Stopped", 1, []])
      assert.strictEqual(yield* Session.status(log, "job"), "interrupted")
    })
  )

  it.effect("returns false for an unknown id and for a job that has ended, and changes neither", () =>
    Effect.gen(function* () {
      const { book, job, log } = makeShop()
      assert.isFalse(yield* Session.stop(log, "job"))
      assert.strictEqual(yield* run(job("job", book)), "Succeeded")
      assert.isFalse(yield* Session.stop(log, "job"))
      assert.strictEqual(yield* run(job("job", book)), "Succeeded")
    })
  )

  it.effect("returns false if the job finishes in another process before the mark arrives", () =>
    Effect.gen(function* () {
      const { approve, job, ledger, log, pay } = makeShop()
      yield* run(job("job", pay))
      yield* approve("job")
      const post: Log.Log["post"] = (id, mail) => Effect.andThen(run(job("job", pay)), log.post(id, mail))
      assert.deepStrictEqual([yield* Session.stop({ ...log, post }, "job"), ledger], [false, ["paid"]])
      assert.strictEqual(yield* run(job("job", pay)), "Succeeded")
    })
  )

  it.effect("leaves the option stop its interruption", () =>
    Effect.gen(function* () {
      const { checkout, job, log } = makeShop()
      yield* run(job("job", checkout))
      yield* Session.stop(log, "job")
      assert.isTrue(Exit.hasInterrupts(yield* Effect.exit(Session.run(checkout, { id: "job", log, stop: true }))))
    })
  )
})
