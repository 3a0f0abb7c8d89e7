import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { withoutLateRequests } from "./lateRequests.ts"

class Http extends Schema.TaggedError<Http>()("Http", { status: Schema.Number }) {}

/** The bank fails its first requests with these errors. */
const makeBank = (contract: Partial<Contract.Acting>, errors = [new Http({ status: 502 })]) => {
  const keys: Array<string> = []
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ order: Schema.Number }),
    failure: Http,
    contract: Contract.make({ effect: "destructive", ...contract } as never),
    handler: () =>
      Effect.flatMap(Attempt.current, ({ requestId }) => {
        const error = errors[keys.push(requestId) - 1]
        return error === undefined ? Effect.void : Effect.fail(error)
      })
  })
  return { Pay, pay: Fanout.call(Pay, { order: 1 }), seen: () => `${keys.length} requests, ${new Set(keys).size} keys` }
}

const keyed = { repeat: "keyed" } as const
const twice = { times: 2 }

describe("Effect.retry around a write that has lost its answer", () => {
  it.effect("repeats a keyed call under its key, through the causes of its error", () =>
    Effect.gen(function* () {
      const { pay, seen } = makeBank(keyed, [new Http({ status: 502 }), new Http({ status: 504 })])
      yield* Effect.retry(
        Effect.mapError(pay, (cause) => new Error("no checkout", { cause })),
        twice
      )
      assert.strictEqual(seen(), "3 requests, 1 keys")
    })
  )

  it.effect("gives a new key after a declined card", () =>
    Effect.gen(function* () {
      const { pay, seen } = makeBank(keyed, [new Http({ status: 402 })])
      yield* Effect.retry(pay, twice)
      assert.strictEqual(seen(), "2 requests, 2 keys")
    })
  )

  it.effect.each([
    ["an unkeyed call", {}],
    ["an unkeyed call with an identity", { identity: ["order"] }]
  ] as const)("refuses %s, in words for a programmer", ([, contract]) =>
    Effect.gen(function* () {
      const { pay, seen } = makeBank(contract)
      const reason = Fanout.reasonOf(yield* Effect.flip(Effect.retry(pay, twice)))
      assert.strictEqual(seen(), "1 requests, 1 keys")
      assert.strictEqual(reason?._tag, "RepeatRefused")
      assert.match(reason!.message, /"pay" may already have happened, so Effect.retry may not send it again.*"keyed"/)
    })
  )

  it.effect.each([
    ["that is idempotent", { repeat: "natural" }, 502],
    ["whose contract opts out", { holdRepeats: false }, 502],
    ["that was turned away", {}, 429]
  ] as const)("repeats a call %s", ([, contract, status]) =>
    Effect.gen(function* () {
      const { pay, seen } = makeBank(contract, [new Http({ status })])
      yield* Effect.retry(pay, twice)
      assert.strictEqual(seen(), "2 requests, 2 keys")
    }).pipe(withoutLateRequests)
  )

  it.effect("refuses a call for which the application has chosen a new key", () =>
    Effect.gen(function* () {
      const { Pay, seen } = makeBank(keyed)
      let tries = 0
      const pay = Effect.suspend(() => Fanout.run(Plan.call(Pay, { order: 1 }, { idempotencyKey: `try ${++tries}` })))
      yield* Effect.flip(Effect.retry(pay, twice))
      assert.strictEqual(seen(), "1 requests, 1 keys")
    })
  )

  it.effect.each([
    ["refuses a final call with any parameters", {}, {}, "1 requests, 1 keys"],
    ["runs a final call whose contract opts out", { holdRepeats: false }, {}, "2 requests, 2 keys"],
    ["runs a final call with the same explicit key", {}, { idempotencyKey: "k" }, "2 requests, 1 keys"]
  ] as const)("%s", ([, contract, options, expected]) =>
    Effect.gen(function* () {
      const { Pay, seen } = makeBank({ ...keyed, ...contract })
      let order = 0
      const pay = Effect.suspend(() => Fanout.run(Plan.call(Pay, { order: ++order }, options), { final: true }))
      yield* Effect.exit(Effect.retry(Fanout.atomic(pay), twice))
      assert.strictEqual(seen(), expected)
    }).pipe(withoutLateRequests)
  )

  it.effect.each(["scope", "caller"])("gives a new key to a write that its %s has undone since", (undoer) =>
    Effect.gen(function* () {
      const { Pay, pay, seen } = makeBank({ ...keyed, compensate: () => Effect.void })
      const Checkout = Tool.composite("checkout", { tools: [Pay], failure: Http, handler: () => pay })
      const undone: Effect.Effect<unknown, unknown> =
        undoer === "scope" ? Fanout.atomic(pay) : Fanout.run(Plan.atomic(Plan.call(Checkout, {})))
      yield* Effect.retry(undone, twice)
      assert.strictEqual(seen(), "2 requests, 2 keys")
    }).pipe(withoutLateRequests)
  )

  it.effect("finds an identity in the memory of its job, if the error leads nowhere", () =>
    Effect.gen(function* () {
      const { pay, seen } = makeBank({ ...keyed, identity: ["order"] })
      const job = pay.pipe(
        Effect.mapError(() => "failed"),
        Effect.retry(twice),
        Session.resumable("job")
      )
      yield* Effect.provide(Effect.andThen(job, job), Log.layerMemory)
      assert.strictEqual(seen(), "2 requests, 1 keys")
    })
  )

  it.effect("gives each round of Effect.repeat a new key", () =>
    Effect.gen(function* () {
      const { pay, seen } = makeBank(keyed)
      yield* pay.pipe(Effect.result, Effect.repeat(twice), Session.resumable("job"), Effect.provide(Log.layerMemory))
      assert.strictEqual(seen(), "3 requests, 3 keys")
    })
  )

  it.effect("lends no key to another user through a constant error", () =>
    Effect.gen(function* () {
      const down = new Http({ status: 502 })
      const { pay, seen } = makeBank(keyed, [down, down])
      yield* Effect.all([Effect.retry(pay, { times: 0 }), Effect.retry(pay, twice)], { mode: "result" })
      assert.strictEqual(seen(), "2 requests, 2 keys")
    })
  )
})

describe("Effect.retry whose error hides a lost write", () => {
  type Work = Effect.Effect<unknown, unknown, any>

  const finish = Effect.fnUntraced(function* (work: Work) {
    const fiber = yield* Effect.forkChild(Effect.provide(Effect.exit(work), Log.layerMemory) as Effect.Effect<unknown>)
    yield* TestClock.adjust("5 minutes")
    yield* Fiber.join(fiber)
  })

  const makeSilentMailer = (contract: Partial<Contract.Acting> = {}) => {
    const sent: Array<string> = []
    const Mail = Tool.make("mail", {
      parameters: Schema.Struct({ to: Schema.String }),
      contract: Contract.make({ effect: "destructive", ...contract } as never),
      handler: ({ to }) => Effect.suspend(() => (sent.push(to), Effect.never))
    })
    return { sent, mail: (to: string) => Effect.timeout(Fanout.call(Mail, { to }), "10 seconds") }
  }

  const places: ReadonlyArray<readonly [string, (work: Work) => Work]> = [
    ["without a log", (work) => work],
    ["in a job", (work) => Session.run(work, { id: "job" })]
  ]

  for (const [place, enclose] of places) {
    it.effect.each([{}, keyed])(`sends it once under Effect.timeout, ${place}: %j`, (contract) =>
      Effect.gen(function* () {
        const { mail, sent } = makeSilentMailer(contract)
        yield* finish(enclose(Effect.retry(mail("ada"), twice)))
        assert.deepStrictEqual(sent, ["ada"])
      })
    )

    it.effect(`sends it once under mapError, ${place}`, () =>
      Effect.gen(function* () {
        const { pay, seen } = makeBank({})
        const hidden = Effect.mapError(pay, () => new Error("no checkout"))
        yield* finish(enclose(Effect.retry(hidden, twice)))
        assert.strictEqual(seen(), "1 requests, 1 keys")
      })
    )
  }

  it.effect("repeats an idempotent write", () =>
    Effect.gen(function* () {
      const { mail, sent } = makeSilentMailer(Contract.idempotent as Contract.Acting)
      yield* finish(Effect.retry(mail("ada"), twice))
      assert.lengthOf(sent, 3)
    })
  )

  it.effect("holds back no equal write of another user, whose request was refused", () =>
    Effect.gen(function* () {
      const { pay, seen } = makeBank({}, [new Http({ status: 502 }), new Http({ status: 429 })])
      const hidden = Effect.mapError(pay, () => new Error("no checkout"))
      const users = [Effect.retry(hidden, { times: 0 }), Effect.retry(hidden, twice)]
      yield* finish(Effect.all(users, { mode: "result", concurrency: 2 }))
      assert.strictEqual(seen(), "3 requests, 3 keys")
    })
  )
})

it.effect("a call ends under a clock whose sleep returns at once", () =>
  Effect.gen(function* () {
    const clock: Clock.Clock = Object.create(yield* Clock.Clock, { sleep: { value: () => Effect.void } })
    const plan = Plan.effect(Effect.as(Effect.yieldNow, "done"), Contract.readOnly)
    assert.strictEqual(yield* Effect.provideService(Fanout.run(plan), Clock.Clock, clock), "done")
  })
)
