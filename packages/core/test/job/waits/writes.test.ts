/** The job of a `Program` waits for a write in an outage or in doubt. By the bank's ledger, it never pays twice, and in the end once. */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Inbox, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { startWorker } from "../../../src/internal/shared/inbox.ts"
import { pass, soldOut } from "../../inbox/support.ts"
import { type Fault, makeBank, makeRunner, type PayOptions, Status } from "./bank.ts"

const paidOnce = ({ charges, mails }: ReturnType<typeof makeBank>["bank"], receipts = ["r1"]) =>
  assert.deepStrictEqual([charges.length, mails], [1, receipts])

describe.each([false, true])("with a gate: %s", (hasGate) => {
  const keyed = { contract: { repeat: "keyed" } } as const
  const byItself: ReadonlyArray<readonly [string, ReadonlyArray<Fault>, PayOptions]> = [
    ["refusals", ["refuses", "refuses"], {}],
    ["refusals under once", ["refuses", "refuses"], { isOnce: true }],
    ["failures that its probe rules out", ["fails", "drops", "refuses"], { probe: "confirms" }],
    ["any fault, under a key", ["loses", "refuses", "fails", "lands"], keyed],
    ["an attempt that is left behind", ["slow"], { probe: "confirms" }]
  ]
  for (const [name, faults, options] of byItself)
    it.effect(`finishes by itself after ${name}`, () =>
      Effect.gen(function* () {
        const { bank, checkout } = makeBank(faults, { ...options, hasGate, contract: { ...options.contract } })
        const { entries, finish, run } = makeRunner()
        assert.strictEqual(yield* run(checkout), "service")
        assert.strictEqual(yield* finish(checkout), "succeeded")
        yield* pass(30)
        paidOnce(bank)
        assert.isEmpty(yield* entries)
      })
    )

  it.effect("continues with a person's result, which must fit the schema", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["loses"], { hasGate })
      const { close, doubt, entries, refusalOf, run } = makeRunner()
      assert.strictEqual(yield* run(checkout), "operator")
      // a needless run changes nothing
      assert.strictEqual(yield* run(checkout), "operator")
      assert.deepInclude(yield* doubt, { owner: "person", tool: "pay" })
      assert.include((yield* doubt).error, "504")
      assert.match(yield* refusalOf("happened"), /pass that as the result.*"receipt"/)
      assert.match(yield* refusalOf("happened", { receipt: 7 }), /\/receipt: Expected string/)
      assert.match(yield* refusalOf("notHappened", { receipt: "r1" }), /only a write that has happened/)
      assert.strictEqual((yield* close("happened", { receipt: "r1" })).closed?.as, "happened")
      assert.strictEqual(yield* run(checkout), "succeeded")
      assert.strictEqual(yield* run(checkout), "succeeded")
      paidOnce(bank)
      assert.isEmpty(yield* entries)
    })
  )

  it.effect("asks again if the tool's own schema rejects the result", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["loses"], { hasGate })
      const { close, entries, refusalOf, run } = makeRunner()
      yield* run(checkout)
      for (const receipt of ["first typo", "second typo"]) {
        yield* close("happened", { receipt })
        assert.strictEqual(yield* run(checkout), "operator")
        const open = yield* entries
        assert.lengthOf(open, 1)
        assert.match(open[0]!.error!, /its schema rejects the result.*\/receipt/)
        assert.match(yield* refusalOf("notHappened"), /known to have happened/)
      }
      yield* close("happened", { receipt: "r1" })
      assert.strictEqual(yield* run(checkout), "succeeded")
      paidOnce(bank)
    })
  )

  it.effect("asks for the result of a write that its probe has only confirmed, and ignores a later no", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["loses"], { hasGate, probe: "confirms" })
      const { close, finish, run } = makeRunner()
      assert.strictEqual(yield* finish(checkout), "operator")
      bank.charges[0] = "archived"
      assert.strictEqual(yield* run(checkout), "operator")
      yield* close("happened", { receipt: "r1" })
      assert.strictEqual(yield* run(checkout), "succeeded")
      paidOnce(bank)
    })
  )

  it.effect("takes no person's no while the request may land, and alerts nobody until then", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["lands"], { hasGate })
      const { close, log, refusalOf, run } = makeRunner()
      const chargesAtAlert: Array<number> = []
      const onPerson = () => Effect.sync(() => chargesAtAlert.push(bank.charges.length))
      yield* run(checkout)
      yield* Effect.forkChild(startWorker({ log, serviceName: "shop", tools: Effect.succeed([]), onPerson }))
      assert.match(yield* refusalOf("notHappened"), /may still arrive for 5 s/)
      yield* pass(20)
      assert.deepStrictEqual(chargesAtAlert, [1])
      yield* close("happened", { receipt: "r1" })
      yield* run(checkout)
      paidOnce(bank)
    })
  )

  it.effect("sends nothing under its key while the first request may land", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["drops"], { hasGate, ...keyed })
      const { run } = makeRunner()
      assert.deepStrictEqual([yield* run(checkout), yield* run(checkout), bank.charges], ["service", "service", []])
      yield* pass(5)
      assert.strictEqual(yield* run(checkout), "succeeded")
      paidOnce(bank)
    })
  )

  it.effect("sends again after a person's no, which says nothing about the next request", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["drops", "loses"], { hasGate })
      const { close, run } = makeRunner()
      yield* run(checkout)
      yield* pass(5)
      yield* close("notHappened")
      assert.deepStrictEqual([yield* run(checkout), yield* run(checkout)], ["operator", "operator"])
      yield* close("happened", { receipt: "r1" })
      yield* run(checkout)
      paidOnce(bank)
    })
  )

  it.effect("takes no person's no while an attempt still runs, and continues with its late answer", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["slow"], { hasGate, contract: { interruption: "never" } })
      const { refusalOf, run } = makeRunner()
      assert.strictEqual(yield* run(checkout), "operator")
      yield* pass(8)
      assert.match(yield* refusalOf("notHappened"), /still runs/)
      yield* pass(20)
      assert.strictEqual(yield* run(checkout), "succeeded")
      paidOnce(bank)
    })
  )

  it.effect("lets a second job wait behind the claim, and share the first one's result", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["loses"], { hasGate, isOnce: true })
      const { close, run } = makeRunner()
      assert.deepStrictEqual([yield* run(checkout), yield* run(checkout, "second")], ["operator", "service"])
      yield* close("happened", { receipt: "r1" })
      yield* run(checkout, "second")
      assert.deepStrictEqual([yield* run(checkout), yield* run(checkout, "second")], ["succeeded", "succeeded"])
      paidOnce(bank, ["r1", "r1"])
    })
  )

  for (const fault of ["refuses", "lands", "drops"] as const)
    it.effect(`pays once for two jobs when the bank ${fault}`, () =>
      Effect.gen(function* () {
        const contract = { probeSeesAll: true }
        const { bank, checkout } = makeBank([fault], { hasGate, isOnce: true, probe: "finds", contract })
        const { close, finish, run } = makeRunner()
        bank.isProbeUp = false
        assert.strictEqual(yield* run(checkout), "service")
        bank.isProbeUp = true
        yield* run(checkout, "second")
        // the probe of a commit supplies no value
        if ((yield* finish(checkout)) === "operator" && hasGate) yield* close("happened", { receipt: "r1" })
        assert.deepStrictEqual([yield* finish(checkout), yield* finish(checkout, "second")], ["succeeded", "succeeded"])
        yield* pass(10)
        paidOnce(bank, ["r1", "r1"])
      })
    )

  for (const [fault, undos] of [["refuses", 1] as const, ["loses", 0] as const])
    it.effect(`keeps its scope open when the bank ${fault}, and a stop then undoes ${undos} bookings`, () =>
      Effect.gen(function* () {
        const { bank, Pay } = makeBank([fault], { hasGate })
        const { log, run } = makeRunner()
        const undone: Array<string> = []
        const compensate = () => Effect.sync(() => undone.push("room"))
        const Book = Tool.make("book", { contract: Contract.request(), handler: () => Effect.void, compensate })
        const job = Fanout.atomic(Effect.andThen(Fanout.call(Book), Fanout.call(Pay, { order: "1" }, { final: true })))
        yield* run(job)
        assert.isEmpty(undone)
        yield* Session.stop(log, "job")
        yield* run(job)
        assert.deepStrictEqual([undone.length, bank.charges.length], [undos, 1 - undos])
      })
    )
})

it.effect("continues with the result that its probe finds after a timeout", () =>
  Effect.gen(function* () {
    const { bank, checkout } = makeBank(["hangs"], { probe: "finds" })
    const { doubt, run } = makeRunner()
    bank.isProbeUp = false
    assert.deepStrictEqual([yield* run(checkout), yield* run(checkout)], ["service", "service"])
    assert.strictEqual((yield* doubt).owner, "runtime")
    bank.isProbeUp = true
    assert.strictEqual(yield* run(checkout), "succeeded")
    paidOnce(bank)
  })
)

it.effect("gives the held end to a plan that no longer wants the write", () =>
  Effect.gen(function* () {
    const { bank, Pay } = makeBank(["loses"], { hasGate: true })
    const { doubt, run } = makeRunner()
    const job = Fanout.run(Plan.all([Plan.call(Pay, { order: "1" }), soldOut]))
    assert.match(yield* run(job), /^failed.*sold out/)
    assert.deepStrictEqual([(yield* doubt).tool, bank.charges.length], ["pay", 1])
  })
)

it.effect("lists no doubt while a resend runs", () =>
  Effect.gen(function* () {
    const { checkout } = makeBank(["fails", "hangs"], { contract: { repeat: "keyed" } })
    const { entries, run } = makeRunner()
    yield* run(checkout)
    yield* Effect.forkChild(run(checkout))
    yield* pass(0.1, 0.1)
    assert.isEmpty((yield* entries).filter(({ kind }) => kind === "doubt"))
  })
)

it.effect.each<readonly [Schema.Codec<unknown>, boolean]>([
  [Schema.Void, true],
  [Schema.UndefinedOr(Schema.String), false]
])("invents no result, unless the schema allows only one: %#", ([success, needsNone]) =>
  Effect.gen(function* () {
    const handler = () => Effect.fail({ status: 504 })
    const Post = Tool.make("post", { success, failure: Status, contract: Contract.request(), handler })
    const { close, run } = makeRunner()
    yield* run(Fanout.call(Post))
    assert.strictEqual(yield* Effect.isSuccess(close("happened")), needsNone)
    assert.strictEqual(yield* run(Fanout.call(Post)), needsNone ? "succeeded" : "operator")
  })
)

it.effect("lets a sibling finish its own back-off first", () =>
  Effect.gen(function* () {
    const { Pay } = makeBank(["loses"])
    let reads = 0
    const handler = () => Effect.suspend(() => (++reads < 3 ? Effect.fail({ status: 503 }) : Effect.void))
    const Read = Tool.make("read", { failure: Status, contract: Contract.readOnly, handler })
    const read = Plan.call(Read, {}, { retry: Schedule.spaced("10 seconds") })
    assert.strictEqual(
      yield* makeRunner().run(Fanout.run(Plan.all([Plan.call(Pay, { order: "1" }), read]))),
      "operator"
    )
    assert.strictEqual(reads, 3)
  })
)

it.effect("waits inside a composite tool and a step, but not under a deadline, another policy or a planner", () =>
  Effect.gen(function* () {
    const ends: Array<string> = []
    for (const around of ["composite", "step", "deadline", "firstSuccess", "planner"] as const) {
      const { bank, Pay, pay } = makeBank(["refuses"])
      const call = Plan.call(Pay, { order: "1" })
      const jobs = {
        composite: Fanout.call(Tool.composite("checkout", { tools: [Pay], handler: () => Effect.orDie(pay) })),
        step: Session.step("pay", Effect.asVoid(Effect.orDie(pay)), { success: Schema.Void }),
        deadline: Fanout.run(Plan.deadline(call, "1 minute")),
        firstSuccess: Fanout.run(Plan.firstSuccess([call])),
        planner: Effect.scoped(Effect.flatMap(Session.make(), (session) => session.fanout(call)))
      }
      ends.push(`${(yield* makeRunner().finish<unknown, unknown>(jobs[around])).slice(0, 6)} ${bank.charges.length}`)
    }
    assert.deepStrictEqual(ends, ["succee 1", "succee 1", "failed 0", "failed 0", "failed 0"])
  })
)

it.effect("repeats only the last commit, and none to which its handler has reacted", () =>
  Effect.gen(function* () {
    for (const reacts of [false, true]) {
      const sent: Array<string> = []
      const commit = (name: string) =>
        Commit.run(Effect.suspend(() => (sent.push(name) === 2 ? Effect.fail({ status: 429 }) : Effect.void)))
      const reaction = reacts ? Effect.orDie(commit("release")) : Effect.void
      const handler = () =>
        Effect.andThen(
          commit("reserve"),
          Effect.tapError(commit("charge"), () => reaction)
        )
      const Pay = Tool.make("pay", { failure: Status, contract: Contract.request({ commit: "marked" }), handler })
      const end = yield* makeRunner().finish(Fanout.call(Pay))
      assert.deepStrictEqual(
        [end === "succeeded", sent],
        [!reacts, ["reserve", "charge", reacts ? "release" : "charge"]]
      )
    }
  })
)

it.effect("tries for its full time again once a person hands the job back", () =>
  Effect.gen(function* () {
    const { bank, checkout } = makeBank(Array(5).fill("refuses"))
    const { entries, finish, log, run } = makeRunner(undefined, 2_000)
    assert.strictEqual(yield* finish(checkout), "operator")
    yield* pass(1, 1_000)
    const [entry] = yield* entries
    assert.deepInclude(entry, { owner: "person", canRetry: true })
    assert.strictEqual((yield* Inbox.retry(log, entry!.id)).owner, "runtime")
    assert.strictEqual(yield* run(checkout), "service")
    assert.strictEqual(yield* finish(checkout), "succeeded")
    paidOnce(bank)
    assert.isEmpty(yield* entries)
  })
)

describe.each([false, true])("a write with an undo, but neither a key nor a probe (gate: %s)", (hasGate) => {
  const makeShop = () => {
    const undos = { count: 0 }
    const compensate = () => Effect.sync(() => undos.count++)
    return { undos, ...makeBank(["drops"], { hasGate, contract: { compensate } }) }
  }

  it.effect("waits for a verdict outside an atomic scope, where nothing would undo it", () =>
    Effect.gen(function* () {
      const { bank, checkout, undos } = makeShop()
      const { close, run } = makeRunner()
      assert.deepStrictEqual([yield* run(checkout), yield* run(checkout)], ["operator", "operator"])
      yield* pass(10)
      yield* close("notHappened")
      assert.deepStrictEqual([yield* run(checkout), bank.mails, undos.count], ["succeeded", ["r1"], 0])
    })
  )

  it.effect.each(["code", "plan"])("is undone at once in the atomic scope of a %s", (kind) =>
    Effect.gen(function* () {
      const { Pay, pay, undos } = makeShop()
      const job: Effect.Effect<unknown, unknown> =
        kind === "code" ? Fanout.atomic(pay) : Fanout.run(Plan.atomic(Plan.call(Pay, { order: "1042" })))
      assert.match(yield* makeRunner().run(job), /^failed/)
      assert.strictEqual(undos.count, 1)
    })
  )
})
