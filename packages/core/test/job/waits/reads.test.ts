/** The outage of a read or a step never reaches the code of a `Program`. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Refusal, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { startWorker } from "../../../src/internal/shared/inbox.ts"
import { pass } from "../../inbox/support.ts"
import { makeBank, makeRunner, Status, withQuickTries } from "./bank.ts"

type Job = Effect.Effect<unknown, unknown>

/** The service fails with each of these errors, and then answers. */
const makeShop = (errors: ReadonlyArray<Job>, options: object = {}) => {
  const shop = { requests: 0, ledger: [] as Array<string> }
  const ask = Effect.suspend(() => errors[shop.requests++] ?? Effect.void) as Effect.Effect<void, typeof Status.Type>
  const Price = Tool.make("price", { failure: Status, contract: Contract.readOnly, handler: () => ask, ...options })
  const write = (name: string, millis = 0) => {
    const handler = () =>
      Effect.delay(
        Effect.sync(() => void shop.ledger.push(name)),
        millis
      )
    return Fanout.call(Tool.make(name, { contract: Contract.request(), handler }))
  }
  return { ask, Price, price: Fanout.call(Price), shop, write }
}

type Shop = ReturnType<typeof makeShop>

const outage = (times: number) => Array.from({ length: times }, () => Effect.fail({ status: 503 }))

for (const [name, settings] of Object.entries({ "with quick tries": withQuickTries, "with replays alone": {} }))
  describe(`after an outage, ${name}, the code continues as if there had been none`, () => {
    const jobs: Record<string, (shop: Shop) => Job> = {
      "a retry around a write": ({ price, write }) => Effect.retry(Effect.andThen(write("mail"), price), { times: 9 }),
      "a finalizer": ({ price, write }) => Effect.ensuring(price, Effect.orDie(write("mail"))),
      "a catch-all": ({ price, write }) => Effect.ignore(Effect.andThen(price, write("mail"))),
      "a slow sibling": ({ price, write }) => Effect.all([price, write("mail", 3_000)], { concurrency: 2 }),
      "a plan": ({ Price, write }) =>
        Effect.ignore(Effect.andThen(Fanout.run(Plan.all([Plan.call(Price)])), write("mail"))),
      "a step": ({ ask, write }) =>
        Effect.ignore(
          Effect.andThen(Session.step("ask", ask, { success: Schema.Void, failure: Status }), write("mail"))
        ),
      "a step that has written": ({ ask, write }) =>
        Session.step("both", Effect.andThen(Effect.orDie(write("mail")), ask), {
          success: Schema.Void,
          failure: Status
        }),
      "a composite tool": ({ Price, price, write }) => {
        const Quote = Tool.composite("quote", { tools: [Price], handler: () => Effect.orDie(price) })
        return Effect.andThen(Fanout.call(Quote), write("mail"))
      }
    }
    for (const failures of [1, 7])
      it.effect.each(Object.keys(jobs))(`%s, after ${failures} failures`, (name) =>
        Effect.gen(function* () {
          const parts = makeShop(outage(failures))
          const { entries, finish } = makeRunner(undefined, undefined, settings)
          assert.strictEqual(yield* finish(jobs[name]!(parts)), "succeeded")
          assert.deepStrictEqual([parts.shop, yield* entries], [{ requests: failures + 1, ledger: ["mail"] }, []])
        })
      )
  })

it.effect("the first tries need no replay, and the later ones no memory", () =>
  Effect.gen(function* () {
    const { price, shop } = makeShop(outage(6))
    let executions = 0
    const job = Effect.suspend(() => (executions++, price))
    const { run } = makeRunner(undefined, undefined, withQuickTries)
    assert.deepStrictEqual([yield* run(job), shop.requests], ["service", 5])
    assert.deepStrictEqual([yield* run(job), shop.requests], ["service", 6])
    assert.deepStrictEqual([yield* run(job), executions], ["succeeded", 3])
  })
)

it.effect("a long Retry-After gets no quick try", () =>
  Effect.gen(function* () {
    const { price, shop } = makeShop([Effect.fail({ status: 429, headers: { "retry-after": "60" } })])
    assert.deepStrictEqual(
      [yield* makeRunner(undefined, undefined, withQuickTries).run(price), shop.requests],
      ["service", 1]
    )
  })
)

describe("the code gets the failure of a service that stays down", () => {
  const jobs: Record<string, (shop: Shop) => Job> = {
    "under a timeout": ({ price }) => Effect.timeout(price, "2 seconds"),
    "after the retries of its call": ({ Price }) => Fanout.call(Price, undefined, { retry: 1 }),
    "under a deadline": ({ Price }) => Fanout.run(Plan.deadline(Plan.call(Price), "1 minute")),
    "under another policy": ({ Price }) => Fanout.run(Plan.firstSuccess([Plan.call(Price), Plan.call(Price)]))
  }
  it.effect.each(Object.keys(jobs))("%s", (name) =>
    Effect.gen(function* () {
      const parts = makeShop(outage(99))
      const job = Effect.catch(jobs[name]!(parts), () => parts.write("fallback"))
      const end = yield* makeRunner(undefined, undefined, withQuickTries).finish(job)
      assert.deepStrictEqual([end, parts.shop.ledger], ["succeeded", ["fallback"]])
    })
  )

  it.effect("but not after the retries of its tool, and the job's entry names the remedy", () =>
    Effect.gen(function* () {
      const { price } = makeShop(outage(99), { retry: 1 })
      const { entries, log, run } = makeRunner()
      assert.strictEqual(yield* run(Effect.ignore(price)), "service")
      yield* startWorker({ log, serviceName: "shop", tools: Effect.succeed([]), onPerson: () => Effect.void })
      yield* pass(11 * 60, 60)
      assert.include((yield* entries)[0]?.why, "Effect.timeout")
    }).pipe(Effect.scoped)
  )
})

describe("an error without a sign of an outage", () => {
  const run = (job: Job) => makeRunner(undefined, undefined, withQuickTries).finish(job)
  const unexplained = { thrown: Effect.die(new Error("the pool is draining")), plain: Effect.fail(new Error("odd")) }

  it.effect.each(Object.entries(unexplained))("is tried a few times if it is undeclared: %s", ([, error]) =>
    Effect.gen(function* () {
      const [passing, lasting] = [makeShop([error, error]), makeShop(Array.from({ length: 99 }, () => error))]
      assert.strictEqual(yield* run(passing.price), "succeeded")
      assert.match(yield* run(lasting.price), /^failed/)
      assert.deepStrictEqual([passing.shop.requests, lasting.shop.requests], [3, 5])
    })
  )

  it.effect("is tried a few times by replays too", () =>
    Effect.gen(function* () {
      const { price, shop } = makeShop(Array.from({ length: 99 }, () => unexplained.thrown))
      assert.match(yield* makeRunner().finish(price), /^failed/)
      assert.strictEqual(shop.requests, 5)
    })
  )

  it.effect.each([
    { status: 404 },
    { _tag: "NoSuchCustomer" },
    Object.assign(new Error("gone"), { status: 410 }),
    new Refusal("no")
  ])("reaches the code at once if it is final or declared: %o", (error) =>
    Effect.gen(function* () {
      const { price, shop } = makeShop([Effect.fail(error)])
      assert.deepStrictEqual([yield* run(Effect.flip(price)), shop.requests], ["succeeded", 1])
    })
  )

  it.effect.each([
    ["keyed", 2],
    ["never", 1]
  ] as const)("sends a write again only under its key: %s", ([repeat, requests]) =>
    Effect.gen(function* () {
      const { price, shop } = makeShop([unexplained.thrown], { contract: Contract.request({ repeat }) })
      yield* run(Effect.exit(price))
      assert.strictEqual(shop.requests, requests)
    })
  )
})

it.effect("a read's outage withdraws no approval beside it", () =>
  Effect.gen(function* () {
    const { price } = makeShop(outage(2))
    const { bank, Pay } = makeBank([])
    const job = Effect.all([price, Fanout.call(Pay, { order: "7" }, { approval: "always" })], { concurrency: 2 })
    const { log, run } = makeRunner()
    yield* run(job)
    const [question] = yield* Session.questions(log, "job")
    yield* run(job)
    yield* Session.answer(log, "job", question!.id, true)
    assert.deepStrictEqual([yield* run(job), bank.charges.length], ["succeeded", 1])
  })
)
