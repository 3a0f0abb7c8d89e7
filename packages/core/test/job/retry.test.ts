/** A job that fails right after a passing failure tries again in its next run. A verdict stays until `Session.retry`. */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Inbox, Log, Plan, Refusal, Session, Tool } from "@toolscope/core"
import { Effect, Exit, Fiber, Latch, Schema } from "effect"
import { pass } from "../inbox/support.ts"

type Work = Effect.Effect<unknown, unknown, Log.Current>

const toEnd = Effect.fnUntraced(function* <A, E, R>(job: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(job)
  while (fiber.pollUnsafe() === undefined) yield* pass(0.1, 0.1)
  return yield* Fiber.await(fiber)
})

/** The services of a shop. `requests` has all that they were sent, and `done` what they have carried out. */
class Shop {
  readonly requests: Array<string> = []
  readonly done: Array<string> = []
  isDown = true

  /** While the shop is down, a request with a `status` is refused. */
  send(name: string, status?: number, millis = 0) {
    return Effect.suspend(() => {
      this.requests.push(name)
      const answer = Effect.suspend(() =>
        this.isDown && status !== undefined ? Effect.fail({ status }) : Effect.sync(() => (this.done.push(name), name))
      )
      return millis === 0 ? answer : Effect.uninterruptible(Effect.delay(answer, millis))
    })
  }

  tool(name: string, contract: Contract.Contract, status?: number, millis?: number) {
    const handler = () => this.send(name, status, millis)
    return Tool.make(name, { contract, success: Schema.String, failure: Schema.Unknown, handler })
  }

  readonly writing = (name: string, status?: number, millis?: number) =>
    Plan.call(this.tool(name, Contract.request(), status, millis))
  readonly reading = (name: string, status?: number, millis?: number) =>
    Plan.call(this.tool(name, Contract.readOnly, status, millis))
  readonly write = (name: string, status?: number, millis?: number) => Fanout.run(this.writing(name, status, millis))
  readonly read = (name: string, status?: number, millis?: number) => Fanout.run(this.reading(name, status, millis))

  /** A write that fails with this error while the shop is down. */
  failing(error: object) {
    const handler = () => Effect.mapError(this.send("pay", 0), () => error)
    const options = { contract: Contract.request(), success: Schema.String, failure: Schema.Unknown, handler }
    return Fanout.call(Tool.make("pay", options))
  }

  readonly hanging = Plan.call(
    Tool.make("hang", {
      contract: Contract.readOnly,
      handler: () => (this.isDown ? Effect.never : Effect.sleep(900))
    })
  )

  gated(status: number) {
    const handler = () => Effect.andThen(Commit.run(this.send("reserve")), Commit.run(this.send("pay", status)))
    const contract = Contract.request({ commit: "marked" })
    return Fanout.call(Tool.make("order", { contract, failure: Schema.Unknown, handler }))
  }

  readonly book = Fanout.call(
    Tool.make("book", {
      contract: Contract.request(),
      failure: Schema.Unknown,
      handler: () => this.send("book"),
      compensate: () => this.send("cancel")
    })
  )
}

const test = (
  name: string,
  body: (shop: Shop, log: Log.Log) => Generator<Effect.Effect<unknown, unknown, Log.Current>>
) =>
  it.effect(name, () =>
    Log.Current.use((log) => Effect.gen(() => body(new Shop(), log))).pipe(Effect.provide(Log.layerMemory))
  )

const run = (work: Work, id = "job") => Effect.map(toEnd(Session.run(work, { id })), Exit.isSuccess)

const status = (id = "job") => Log.Current.use((log) => Session.status(log, id))

const refusalOf = (id = "job") =>
  Log.Current.use((log) => Effect.map(Effect.flip(Session.retry(log, id)), ({ message }) => message))

const closeFirstEntry = Effect.fnUntraced(function* (log: Log.Log, as: "happened" | "notHappened") {
  const [entry] = (yield* Inbox.list(log)).items
  yield* Inbox.close(log, entry?.id ?? "none", as)
})

const both = (...branches: Array<Work>): Work => Effect.all(branches, { concurrency: "unbounded" })

describe("the next run tries again after", () => {
  const cases: Record<string, readonly [make: (shop: Shop) => Work, done: string]> = {
    "a read's 503": [(shop) => shop.read("price", 503), "price"],
    "a write's 429": [(shop) => shop.write("pay", 429), "pay"],
    "a 403 that names a time": [(shop) => shop.failing({ status: 403, retryAfter: 1 }), "pay"],
    "a refusal whose cause is a 429": [(shop) => shop.failing(new Refusal("Busy", { cause: { status: 429 } })), "pay"],
    "a 503 that new code handles under a patch": [
      (shop) => Effect.tapError(shop.read("price", 503), () => Session.patched("log")),
      "price"
    ],
    "a commit's 429": [(shop) => shop.gated(429), "reserve pay"],
    "a step's 429": [(shop) => Session.step("ask", shop.send("ask", 429), { success: Schema.String }), "ask"],
    "a missed deadline, with its whole time": [
      (shop) => Fanout.run(Plan.deadline(Plan.all([shop.hanging, shop.reading("stock", undefined, 800)]), 1_000)),
      "stock"
    ],
    "a 429 beside a write that ends later": [
      (shop) => Fanout.run(Plan.all([shop.writing("pay", 429, 100), shop.writing("hold", undefined, 500)])),
      "hold pay"
    ],
    "a 503 beside a branch whose write ends later": [
      (shop) => both(shop.read("price", 503, 100), shop.write("hold", undefined, 500)),
      "hold price"
    ],
    "an instant 503 beside a branch that answers at once": [
      (shop) => both(shop.read("price", 503), shop.read("stock")),
      "stock stock price"
    ],
    "an instant 503 beside a branch that then begins a write": [
      (shop) => both(shop.read("price", 503), shop.write("hold", undefined, 500)),
      "hold price"
    ],
    "two instant 503s around a write": [
      (shop) => both(shop.read("price", 503), shop.write("hold"), shop.read("stock", 503)),
      "hold price stock"
    ],
    "an instant 503 beside a write, in a composite tool": [
      (shop) => {
        const tools = [shop.tool("price", Contract.readOnly, 503), shop.tool("hold", Contract.request())]
        const handler = () => both(...tools.map((tool) => Fanout.call(tool))) as Effect.Effect<unknown, unknown>
        return Fanout.call(Tool.composite("order", { tools, failure: Schema.Unknown, handler }))
      },
      "hold price"
    ],
    "a 503 of every source": [
      (shop) => Fanout.run(Plan.firstSuccess([shop.reading("a", 503, 100), shop.reading("b", 404, 300)])),
      "a"
    ],
    "a 429 in a composite tool": [
      (shop) => {
        const tools = [shop.tool("hold", Contract.request()), shop.tool("pay", Contract.request(), 429)]
        const handler = () => Effect.forEach(tools, (tool) => Fanout.call(tool))
        return Fanout.call(Tool.composite("order", { tools, failure: Schema.Unknown, handler }))
      },
      "hold pay"
    ],
    "a 429 in a nested job": [(shop) => Session.resumable(shop.write("pay", 429), "inner"), "pay"],
    "a 429 in a nested job beside a read": [
      (shop) => both(Session.resumable(shop.write("pay", 429, 100), "inner"), Fanout.run(shop.hanging)),
      "pay"
    ]
  }
  for (const [name, [make, done]] of Object.entries(cases))
    test(name, function* (shop, log) {
      const job = run(Effect.all([shop.write("first"), make(shop), shop.write("last")]))
      assert.deepStrictEqual([yield* job, yield* job, yield* status()], [false, false, "open"])
      assert.isEmpty((yield* Inbox.list(log)).items)
      shop.isDown = false
      assert.deepStrictEqual([yield* job, yield* job, yield* status()], [true, true, "succeeded"])
      assert.strictEqual(shop.done.filter((one) => one !== "b").join(" "), `first ${done} last`)
      const runs = yield* Session.runs(log, "job")
      assert.isTrue(runs.every(({ report }) => report.status === "succeeded"))
      assert.isNotEmpty(yield* Session.journal(log, "job"))
    })

  test("a 503 that arrives together with the answer after which another branch writes", function* (shop) {
    const arrival = Latch.makeUnsafe()
    const read = (name: string, status?: number) => {
      const handler = () => Effect.andThen(arrival.await, shop.send(name, status))
      return Fanout.call(Tool.make(name, { contract: Contract.readOnly, failure: Schema.Unknown, handler }))
    }
    const job = run(both(Effect.andThen(read("stock"), shop.write("hold")), read("price", 503)))
    yield* Effect.forkChild(Effect.delay(arrival.open, 100))
    assert.isFalse(yield* job)
    shop.isDown = false
    assert.deepStrictEqual([yield* job, shop.done], [true, ["stock", "hold", "price"]])
  })

  test("a crash between the failure and the end of the job", function* (shop, log) {
    const work = shop.write("pay", 429)
    yield* run(work)
    const copy = Log.memory()
    const { append } = yield* copy.open("job")
    ;(yield* log.read("job")).slice(0, -1).forEach(append)
    shop.isDown = false
    assert.deepStrictEqual([yield* Effect.provideService(run(work), Log.Current, copy), shop.done], [true, ["pay"]])
  })
})

describe("the next run replays", () => {
  const cases: Record<string, (shop: Shop) => Work> = {
    "a 402": (shop) => shop.write("pay", 402),
    "a 402 whose client has found no Retry-After": (shop) => shop.failing({ status: 402, retryAfter: null }),
    "a 402 that mentions a timeout": (shop) => shop.failing({ status: 402, message: "3-D Secure has timed out" }),
    "a refusal that mentions a timeout": (shop) => shop.failing(new Refusal("The offer has timed out")),
    "a step's 404": (shop) => Session.step("ask", shop.send("ask", 404), { success: Schema.String }),
    "a write that may have happened": (shop) => shop.write("pay", 504),
    "a job that has undone something": (shop) => Fanout.atomic(Effect.andThen(shop.book, shop.read("price", 503))),
    "a 429 after which the job has written": (shop) =>
      Effect.tapError(shop.write("pay", 429), () => shop.write("sorry")),
    "a 429 after which its branch has written, beside another write": (shop) =>
      both(
        Effect.tapError(shop.write("pay", 429), () => shop.write("sorry")),
        shop.write("hold", undefined, 500)
      ),
    "an instant 503 after which a scope has undone the write beside it": (shop) =>
      Fanout.atomic(both(shop.read("price", 503), shop.book)),
    "a 429 after which a nested job has written": (shop) =>
      Effect.tapError(shop.write("pay", 429), () => Session.resumable(shop.write("sorry"), "inner")),
    "a 402 beside an optional 503": (shop) =>
      Fanout.run(Plan.all([Plan.advisory(shop.reading("tip", 503)), shop.writing("pay", 402, 100)])),
    "a 402 after the 503 of another branch": (shop) =>
      both(Effect.ignore(shop.read("tip", 503)), shop.write("pay", 402, 100)),
    "a nested 429 that its parent has handled": (shop) =>
      Effect.catch(Session.resumable(shop.write("bank a", 429), "a"), () =>
        Session.resumable(shop.write("bank b"), "b")
      )
  }
  for (const [name, make] of Object.entries(cases))
    test(name, function* (shop) {
      const job = run(make(shop))
      const [first, requests] = [yield* job, [...shop.requests]]
      shop.isDown = false
      assert.deepStrictEqual([yield* job, yield* job, shop.requests], [first, first, requests])
    })

  test("the failure of a job that was stopped since", function* (shop, log) {
    const job = run(shop.write("pay", 429))
    yield* job
    assert.isTrue(yield* Session.stop(log, "job"))
    shop.isDown = false
    assert.deepStrictEqual([yield* job, yield* job, shop.requests], [false, false, ["pay"]])
    assert.notStrictEqual(yield* status(), "open")
  })
})

test("a retry sends no write whose identity another job has used meanwhile", function* (shop) {
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ order: Schema.String }),
    contract: Contract.once(["order"], { isAnswer: Contract.isPlainRefusal }),
    failure: Schema.Unknown,
    handler: () => shop.send("pay", 429)
  })
  const pay = Fanout.call(Pay, { order: "1" })
  yield* run(pay)
  shop.isDown = false
  yield* run(pay, "other")
  yield* run(pay)
  assert.deepStrictEqual(shop.done, ["pay"])
})

describe("the next run continues once a write in doubt is closed", () => {
  for (const [as, done] of [
    ["happened", ["mail"]],
    ["notHappened", ["pay", "mail"]]
  ] as const)
    test(`as ${as}`, function* (shop, log) {
      const handler = () => Effect.asVoid(shop.send("pay", 504))
      const Pay = Tool.make("pay", {
        contract: Contract.request(),
        success: Schema.Void,
        failure: Schema.Unknown,
        handler
      })
      const job = run(Effect.andThen(Fanout.call(Pay), shop.write("mail")))
      assert.deepStrictEqual([yield* job, yield* status()], [false, "failed"])
      shop.isDown = false
      yield* closeFirstEntry(log, as)
      assert.deepStrictEqual([yield* job, yield* job, shop.done], [true, true, [...done]])
    })
})

describe("a write that a 503 beside it has stopped", () => {
  const jobWith = (shop: Shop, contract: Contract.Contract) => {
    const handler = () => Effect.andThen(shop.send("pay"), shop.isDown ? Effect.never : Effect.void)
    const Pay = Tool.make("pay", { contract, success: Schema.Void, failure: Schema.Unknown, handler })
    return run(both(Fanout.call(Pay), shop.read("price", 503, 100)))
  }

  test("is sent again by the next run if it is keyed", function* (shop, log) {
    const job = jobWith(shop, Contract.request({ repeat: "keyed" }))
    assert.deepStrictEqual([yield* job, yield* job, yield* status()], [false, false, "open"])
    shop.isDown = false
    assert.deepStrictEqual([yield* job, yield* status()], [true, "succeeded"])
    assert.isEmpty((yield* Inbox.list(log)).items)
  })

  test("is looked up by the next run if it has a probe", function* (shop, log) {
    const probe = () => (shop.isDown ? Effect.fail("away") : Effect.succeed(Contract.found(undefined)))
    const job = jobWith(shop, Contract.request({ probe }))
    assert.deepStrictEqual([yield* job, yield* status()], [false, "open"])
    shop.isDown = false
    assert.deepStrictEqual([yield* job, shop.done], [true, ["pay", "price"]])
    assert.isEmpty((yield* Inbox.list(log)).items)
  })

  test("holds its job back until it is settled if it is not", function* (shop, log) {
    const job = jobWith(shop, Contract.request())
    yield* job
    shop.isDown = false
    assert.isFalse(yield* job)
    yield* closeFirstEntry(log, "happened")
    assert.deepStrictEqual([yield* job, shop.done], [true, ["pay", "price"]])
  })
})

describe("Session.retry", () => {
  const cases: Record<string, readonly [make: (shop: Shop) => Work, done: string]> = {
    "a refused write": [(shop) => shop.write("pay", 403), "pay"],
    "a refused commit": [(shop) => shop.gated(403), "reserve pay"],
    "a read's own error": [(shop) => shop.read("price", 404), "price"],
    "a write beside one that has ended later": [
      (shop) => Fanout.run(Plan.all([shop.writing("pay", 403, 100), shop.writing("hold", undefined, 500)])),
      "hold pay"
    ],
    "a write that was refused at once, beside one that has begun since": [
      (shop) => both(shop.write("pay", 403), shop.write("hold")),
      "hold pay"
    ],
    "two branches that were refused at once": [
      (shop) => both(shop.write("pay", 403), shop.write("mail", 403)),
      "mail pay"
    ],
    "a nested job": [(shop) => Session.resumable(shop.write("pay", 403), "inner"), "pay"]
  }
  for (const [name, [make, done]] of Object.entries(cases))
    test(`continues at ${name}`, function* (shop, log) {
      const job = run(Effect.all([shop.write("first"), make(shop), shop.write("last")]))
      yield* job
      shop.isDown = false
      assert.deepStrictEqual([yield* job, yield* status()], [false, "failed"])
      yield* Session.retry(log, "job")
      assert.deepStrictEqual([yield* job, yield* job, shop.done.join(" ")], [true, true, `first ${done} last`])
    })

  test("refuses a job that has handled the failure of its only call", function* (shop) {
    const job = Session.run(Effect.isSuccess(shop.write("pay", 402)), { id: "job" })
    assert.isFalse(yield* job)
    shop.isDown = false
    assert.include(yield* refusalOf(), "its code has returned a result")
    assert.deepStrictEqual([yield* toEnd(job), shop.done], [Exit.succeed(false), []])
  })

  test("sends a write in doubt again only once its entry is closed, each time", function* (shop, log) {
    const job = run(shop.write("pay", 504))
    yield* job
    assert.include(yield* refusalOf(), "pay may have happened")
    yield* closeFirstEntry(log, "notHappened")
    yield* Session.retry(log, "job")
    yield* job
    assert.include(yield* refusalOf(), "pay may have happened")
    assert.deepStrictEqual(shop.requests, ["pay", "pay"])
  })

  const refusals: Record<string, (shop: Shop) => Work> = {
    "the log has no such job": () => Effect.void,
    "no call of it has failed": (shop) => Effect.flip(shop.write("pay")),
    "book was undone": (shop) => Fanout.atomic(Effect.andThen(shop.book, shop.read("price", 404))),
    "sorry may have made a change": (shop) => Effect.tapError(shop.write("pay", 403), () => shop.write("sorry")),
    "it has begun another job": (shop) =>
      Effect.tapError(shop.write("pay", 403), () => Session.resumable(shop.write("sorry"), "inner"))
  }
  for (const [why, make] of Object.entries(refusals))
    test(`refuses if ${why}`, function* (shop, log) {
      yield* run(make(shop))
      const before = yield* log.read("job")
      assert.include(yield* refusalOf(), why)
      assert.deepStrictEqual(yield* log.read("job"), before)
    })
})
