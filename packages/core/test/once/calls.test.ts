import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Commit, Contract, Fanout, Inbox, Log, Plan, Refusal, Report, Session, Tool } from "../../src/index.ts"
import { fails, lasts, makeBank, sleep } from "./bank.ts"

const [first, second] = ["receipt 1", "receipt 2"]
const is = (actual: unknown, expected: unknown, message?: string) => assert.deepStrictEqual(actual, expected, message)
const later = <A>(start: () => Promise<A>) => sleep(20).then(start)

describe("a second call", () => {
  it("waits for the first, gets its result, and says so in its report, also on a replay", async () => {
    const { charges, job, pay, plan, release } = makeBank()
    const reported = Fanout.start(plan).pipe(
      Effect.flatMap(({ report }) => report),
      Effect.map((report) => Report.toJson(report).calls[0]),
      Effect.scoped
    )
    const [, shared] = await Promise.all([pay(), later(() => job(reported, "b"))])
    expect(shared).toMatchObject({ value: first, shared: true, effects: [] })
    await release()
    expect(await job(reported, "b")).toMatchObject({ value: first, shared: true })
    is(charges.size, 1)
  })

  it("needs no permit that the first one holds", async () => {
    const { job, plan } = makeBank()
    is(await job(Fanout.run(Plan.all(Array<typeof plan>(6).fill(plan)), { concurrency: 2 })), Array(6).fill(first))
  })

  it("runs after a refusal, one at a time", async () => {
    const { charges, pay, requests } = makeBank({}, ["declines", "declines"])
    await Promise.all([pay(), pay(), pay(), pay(), pay()])
    is([charges.size, requests()], [1, 3])
  })

  it("gives up at its own timeout, and leaves no doubt", async () => {
    const { call, entries, job, pay } = makeBank({}, [5_000])
    const [, told] = await Promise.all([pay(), later(() => job(call({}, { timeout: 700 })))])
    assert.match(String(told), /has begun and not ended/)
    is(await entries(), [])
  })

  it("shows another owner neither the result nor the key, and is refused with other parameters", async () => {
    const { call, job, pay } = makeBank()
    await pay("secret")
    const told = await job(Effect.map(Effect.flip(call()), JSON.stringify), "b", "bob")
    assert.match(told, /already happened/)
    assert.notMatch(told, /receipt|secret/)
    assert.match(String(await job(call({ cents: 9 }))), /with other parameters/)
  })

  it("waits out a log that loses the response to its claim", async () => {
    const { call, log, run } = makeBank()
    const lost = new Log.LogError({ reason: new Log.Unavailable({ cause: "reset" }) })
    let posts = 0
    const post: Log.Log["post"] = (...all) =>
      Effect.tap(log.post(...all), () => (posts++ > 0 ? Effect.void : Effect.fail(lost)))
    is(await run(Session.resumable(call(), "a"), { ...log, post }), first)
  })

  it("sees the success of a retry, although this process has seen the failed attempt", async () => {
    const { call, charges, job, pay } = makeBank({ failure: { Never: "nothing" } }, ["declines", "declines"])
    const retry = { times: 1, base: "2 seconds", while: () => true }
    await Promise.all([job(call({}, { retry })), sleep(300).then(() => pay())])
    await pay()
    await pay()
    is(charges.size, 1)
  })
})

describe("a write that may have happened", () => {
  it("blocks its identity until a person closes it", async () => {
    const { charges, close, pay } = makeBank({}, ["losesRequest", "losesResponse"])
    await pay()
    assert.match(String(await pay()), /an operator has to check it/)
    await close("notHappened")
    await pay()
    await close("happened")
    assert.match(String(await pay()), /has already happened/)
    is(charges.size, 1)
  })

  it("includes a 402, with a warning that names isAnswer, unless the contract has that", async () => {
    using warned = vi.spyOn(console, "error").mockReturnValue()
    const [bare, told] = [
      makeBank({}, [{ status: 402 }]),
      makeBank({ isAnswer: Contract.isPlainRefusal }, [{ status: 402 }])
    ]
    for (const { pay } of [bare, bare, told, told]) await pay()
    is([bare.requests(), told.requests()], [1, 2])
    assert.match(warned.mock.calls.join(), /only one request, add isAnswer: Contract.isPlainRefusal/)
  })

  it("lends its key to equal calls of its owner, whose success closes its entry", async () => {
    const { call, charges, entries, job, pay } = makeBank({ repeat: "keyed" }, ["losesResponse", "declines"])
    await pay()
    await pay()
    assert.match(String(await pay("b", "bob")), /may already/)
    assert.match(String(await job(call({ cents: 9 }))), /may already/)
    is(await Promise.all([pay(), pay()]), [first, first])
    await sleep(10)
    is([charges.size, await entries()], [1, []])
  })

  it("lends no key past its release", async () => {
    const { call, charges, log, pay, release, run } = makeBank({ repeat: "keyed" }, ["losesResponse"])
    await pay()
    // the release wins the number for which the second job has already borrowed the key
    const post: Log.Log["post"] = (mailbox, mail) =>
      Effect.andThen(mail.question === "claim 1" ? Effect.promise(release) : Effect.void, log.post(mailbox, mail))
    is(await run(Session.resumable(call(), "b", { owner: "ada" }), { ...log, post }), second)
    is(charges.size, 2)
  })

  it.each([
    ["losesRequest", /receipt 2/],
    ["losesResponse", /has already happened/]
  ] as const)("is settled by its probe if the bank %s", async (fault, told) => {
    const { charges, pay } = makeBank({ canProbe: true }, [fault])
    await pay()
    assert.match(String(await pay()), told)
    is(charges.size, 1)
  })
})

describe("an undo", () => {
  it("frees the identity, and a call that came meanwhile waits for that", async () => {
    const { call, charges, job, pay, plan } = makeBank({ canUndo: true })
    const inPlan = Fanout.run(Plan.atomic(Plan.all([plan, fails(800)])))
    // a waiter pauses for a random time below 1.5 s, so this scope holds the identity at least from 2.3 s to 4.8 s
    const inCode = Fanout.atomic(Effect.andThen(call(), Fanout.run(fails(4_000))))
    const [, , paid] = await Promise.all([job(inPlan), later(() => job(inCode)), sleep(3_000).then(() => pay())])
    is([paid, ...charges.values()], ["receipt 3", "receipt 3"])
  })

  it("of a duplicate, or of a waiter, leaves the first write alone", async () => {
    const { call, charges, job, pay, plan } = makeBank({ canUndo: true }, [2_000])
    await Promise.all([pay(), later(() => job(Fanout.run(Plan.atomic(Plan.all([plan, fails(300)])))))])
    for (const _ of [1, 2]) await job(Fanout.atomic(Effect.andThen(call(), Effect.fail("no"))), "b")
    is(charges.size, 1)
  })

  type Bank = ReturnType<typeof makeBank>
  const nestings: Record<string, (bank: Bank) => Effect.Effect<unknown, unknown>> = {
    "one scope": ({ call }) => Fanout.atomic(Effect.all([call(), call()])),
    "an inner scope, and after it": ({ call }) => Fanout.atomic(Effect.all([Fanout.atomic(call()), call()])),
    "two inner scopes": ({ call }) => Fanout.atomic(Effect.all([Fanout.atomic(call()), Fanout.atomic(call())])),
    "an inner plan, and beside it": ({ plan }) => Fanout.run(Plan.atomic(Plan.all([Plan.atomic(plan), plan]))),
    "an atomic plan in a scope, and after it": ({ call, plan }) =>
      Fanout.atomic(Effect.all([Fanout.run(Plan.atomic(plan)), call()])),
    "both branches of a race": ({ plan }) => Fanout.run(Plan.firstSuccess([Plan.all([plan, lasts(1_000)]), plan]))
  }
  it.each(Object.keys(nestings))("that would take both calls is not awaited: %s", async (name) => {
    const bank = makeBank({ canUndo: true })
    assert.match(JSON.stringify(await bank.job(nestings[name]!(bank))), /^\["receipt 1"/)
    is(bank.charges.size, 1)
  })
})

describe("the gate", () => {
  it("lets one of three calls through", async () => {
    const { pay, requests } = makeBank({ commit: "marked" }, ["declines"])
    await Promise.all([pay(), pay(), pay()])
    is(requests(), 2)
  })

  it.each([0, 1])("stays shut for a call that lost its claim after %i refused commits", async (refused) => {
    const { charges, job, log, Pay } = makeBank({ commit: "marked" })
    const handler = Effect.fnUntraced(function* () {
      if (refused > 0) yield* Effect.ignore(Commit.run(() => Effect.fail(new Refusal("declined"))))
      // as another process does when this one seems dead
      const mailbox = "7dbc3c914c4c868736cce5b9463762f8#toolscope-once"
      const { length } = yield* Effect.orDie(log.mail!(mailbox))
      yield* Effect.orDie(log.post(mailbox, { question: `claim ${length}`, askedAt: 0, reply: { answer: {} } }))
      yield* Commit.run((key) => Effect.sync(() => charges.set(key, "")))
    })
    const Slow = Tool.make("pay", { parameters: Pay.parameters, contract: Pay.contract, handler })
    assert.match(String(await job(Fanout.call(Slow, { order: 7 }))), /taken this write over/)
    is(charges.size, 0)
  })
})

describe("a release", () => {
  it("allows one more write", async () => {
    const { pay, release } = makeBank()
    is(await release(), false)
    await pay()
    is([await release(), await release()], [true, false])
    is(await Promise.all([pay(), pay()]), [second, second])
  })

  it("is refused while the call runs, in the code of a job, and without a value", async () => {
    const { job, log, pay, release, run } = makeBank({}, [1_000])
    assert.match(String((await Promise.all([pay(), later(release)]))[1]), /still running/)
    const releasing = Inbox.release(log, "pay", 7)
    assert.match(String(await job(releasing)), /call release in a tool/)
    assert.match(String(await run(Inbox.release(log, "pay", { order: undefined }))), /order has no value/)
    is(await job(Session.step("release", Effect.orDie(releasing), { success: Schema.Boolean })), true)
  })
})

describe("once is refused", () => {
  it("without a stored session, before any call of its plan starts", async () => {
    const { plan, requests, run } = makeBank()
    let reads = 0
    const both = Fanout.run(
      Plan.all([
        Plan.effect(
          Effect.sync(() => reads++),
          Contract.readOnly
        ),
        plan
      ])
    )
    assert.match(String(await run(both)), /needs a log/)
    is([reads, requests()], [0, 0])
  })

  it("in an inline Effect", async () => {
    const { job } = makeBank()
    assert.match(
      await job(
        Fanout.run(
          Plan.effect(
            Effect.die("ran"),
            Contract.once(() => "7")
          )
        )
      ),
      /make it a tool/
    )
  })

  it.each([[undefined], [null], [""], [[]]])("for the order %j", async (order) => {
    const { job, Pay, requests } = makeBank()
    assert.match(String(await job(Fanout.call(Pay, order === undefined ? {} : { order }))), /needs a value for order/)
    is(requests(), 0)
  })

  it("without the owner that its identity needs", async () => {
    const { call, pay, run } = makeBank({ identity: ({ order }, owner) => `${owner} ${order}` })
    is([await pay("a"), await pay("b", "bob"), await pay("c")], [first, second, first])
    assert.match(String(await run(Session.resumable(call(), "d"))), /needs an owner/)
  })

  it.each([
    [Contract.once(["ordr"]), /"ordr", which is no parameter/],
    [Contract.make({ effect: "destructive", once: true }), /needs an identity/],
    [Contract.once(["order"], { checkWith: ["find"] }), /replace checkWith/],
    [Contract.once(["order"], { holdRepeats: false }), /remove holdRepeats/],
    [Contract.once(["order"], { repeat: "natural" }), /Contract.idempotent/]
  ])("beside a field that contradicts it: %#", (contract, message) => {
    const parameters = Schema.Struct({ order: Schema.String })
    assert.throws(() => Tool.make("pay", { parameters, contract, handler: () => Effect.void }), message)
  })
})

it("a plain identity that expects an owner gets a warning in a job", async () => {
  using warned = vi.spyOn(console, "error").mockReturnValue()
  const contract = Contract.make({ effect: "destructive", identity: (_, owner) => `${owner}` })
  await makeBank().job(Fanout.call(Tool.make("bill", { contract, handler: () => Effect.void })))
  assert.match(warned.mock.calls.join(), /"bill" expects an owner/)
})
