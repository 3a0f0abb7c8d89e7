/** A held call is tried again, probed and settled while its sibling runs. Jobs behind one outage share an alert. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, type Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schema from "effect/Schema"
import { SessionService, startWorker } from "../../../src/internal/shared/inbox.ts"
import { pass } from "../../inbox/support.ts"
import { type Fault, makeBank, makeRunner, Status, withQuickTries } from "./bank.ts"

type Job = Effect.Effect<unknown, unknown>

const watchAlerts = (log: Log.Log) => {
  const alerts: Array<Inbox.Entry & { readonly jobs?: number }> = []
  const onPerson = (entry: Inbox.Entry) => Effect.sync(() => alerts.push(entry))
  return Effect.as(
    startWorker({ log, serviceName: "shop", tools: Effect.succeed([]), waitFor: "30 seconds", onPerson }),
    alerts
  )
}

/** Runs `job` beside a sibling, which by default is a step that ends only after `job`. */
const startBusy = Effect.fnUntraced(function* (log: Log.Log, job: Job, sibling?: Job) {
  const done = Latch.makeUnsafe()
  const webhook = Session.step("webhook", done.await, { success: Schema.Void })
  const both = Effect.all([Effect.andThen(job, done.open), Effect.raceFirst(sibling ?? Effect.never, webhook)], {
    concurrency: 2
  })
  const runner = { ...withQuickTries, repeatsUndos: false, tryForMillis: 3_600_000, describeFailure: String }
  const session = Effect.provideService(Session.run(both, { id: "job", log }), SessionService, {
    session: "job",
    name: "shop",
    runner
  })
  return yield* Effect.forkChild(session)
})

const refusals = (count: number): Array<Fault> => Array.from({ length: count }, () => "refuses")

describe.each([false, true])("a busy job, with a gate: %s,", (hasGate) => {
  it.effect("sends a refused write again, and never lists it as a doubt", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(refusals(7), { hasGate })
      const { doubt, entries, log } = makeRunner()
      const job = yield* startBusy(log, checkout)
      for (let i = 0; i < 120 && job.pollUnsafe() === undefined; i++)
        assert.isUndefined(yield* Effect.andThen(pass(0.25, 0.25), doubt))
      assert.deepStrictEqual(
        [job.pollUnsafe()?._tag, bank.charges.length, bank.mails, yield* entries],
        ["Success", 1, ["r1"], []]
      )
    })
  )

  it.effect("asks its probe again", () =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank(["drops"], { hasGate, probe: "confirms" })
      bank.isProbeUp = false
      const job = yield* startBusy(makeRunner().log, checkout)
      yield* pass(20)
      assert.isEmpty(bank.charges)
      bank.isProbeUp = true
      yield* pass(40)
      assert.deepStrictEqual([job.pollUnsafe()?._tag, bank.charges.length], ["Success", 1])
    })
  )

  it.effect.each(["loses", "drops"] as const)("alerts a person of a doubt, and follows their verdict: %s", (fault) =>
    Effect.gen(function* () {
      const { bank, checkout } = makeBank([fault], { hasGate })
      const { close, log } = makeRunner()
      const alerts = yield* watchAlerts(log)
      const job = yield* startBusy(log, checkout)
      yield* pass(10)
      assert.deepStrictEqual(
        alerts.map(({ kind }) => kind),
        ["doubt"]
      )
      yield* fault === "loses" ? close("happened", { receipt: "r1" }) : close("notHappened")
      yield* pass(10)
      assert.deepStrictEqual([job.pollUnsafe()?._tag, bank.charges.length, bank.mails], ["Success", 1, ["r1"]])
      // its log replays
      const replay = yield* Effect.tap(startBusy(log, checkout), pass(1))
      assert.deepStrictEqual([replay.pollUnsafe()?._tag, bank.charges.length], ["Success", 1])
    }).pipe(Effect.scoped)
  )
})

it.effect("a busy job alerts once after waitFor, although its sibling keeps finishing calls", () =>
  Effect.gen(function* () {
    const { bank, pay } = makeBank(refusals(99))
    const { entries, log } = makeRunner()
    const alerts = yield* watchAlerts(log)
    const poll = Effect.forever(Session.step("poll", Effect.sleep("3 seconds"), { success: Schema.Void }))
    const job = yield* startBusy(log, pay, Effect.andThen(poll, Effect.never))
    yield* pass(100)
    assert.deepStrictEqual(
      alerts.map(({ kind, outage }) => [kind, outage]),
      [["stalled", "pay"]]
    )
    bank.faults.length = 0
    yield* Inbox.retry(log, alerts[0]!.id)
    yield* pass(3)
    assert.deepStrictEqual([job.pollUnsafe()?._tag, yield* entries], ["Success", []])
  }).pipe(Effect.scoped)
)

describe("the jobs behind one outage", () => {
  const setUp = Effect.gen(function* () {
    const down = new Set(["stock", "price"])
    const read = (name: string, item: string) => {
      const handler = () => (down.has(name) || down.has(item) ? Effect.fail({ status: 503 }) : Effect.void)
      return Fanout.call(Tool.make(name, { failure: Status, contract: Contract.readOnly, handler }))
    }
    const runner = makeRunner()
    const alerts = yield* watchAlerts(runner.log)
    const ids = ["a", "b", "c", "d"]
    const runAll = Effect.forEach(ids, (id) => runner.run(read(id === "d" ? "price" : "stock", id), id))
    yield* Effect.andThen(runAll, pass(40))
    yield* Effect.andThen(runAll, pass(5))
    return { ...runner, alerts, down, read, runAll }
  })

  it.effect("share one alert with their number, and one retry", () =>
    Effect.gen(function* () {
      const { alerts, entries, log } = yield* setUp
      assert.deepStrictEqual(
        alerts.map(({ jobs, outage }) => [outage, jobs]),
        [
          ["stock", 3],
          ["price", 1]
        ]
      )
      yield* Inbox.retry(log, alerts[0]!.id)
      assert.deepStrictEqual(
        (yield* entries).map(({ owner }) => owner),
        ["runtime", "runtime", "runtime", "person"]
      )
    }).pipe(Effect.scoped)
  )

  it.effect("alert for a later outage, although an old job still fails", () =>
    Effect.gen(function* () {
      const { alerts, read, run } = yield* setUp
      yield* pass(4_000, 100)
      yield* Effect.andThen(run(read("price", "e"), "e"), pass(40))
      assert.deepStrictEqual(
        alerts.slice(2).map(({ jobs, session }) => [session, jobs]),
        [["e", 2]]
      )
    }).pipe(Effect.scoped)
  )

  it.effect("alert again only for a job that still fails once the others have continued", () =>
    Effect.gen(function* () {
      const { alerts, down, runAll } = yield* setUp
      down.clear()
      down.add("c")
      yield* Effect.andThen(runAll, pass(5))
      assert.deepStrictEqual(
        alerts.slice(2).map(({ jobs, session }) => [session, jobs]),
        [["c", 1]]
      )
    }).pipe(Effect.scoped)
  )
})

it.effect("a commit that was sent again in place keeps its one position in the order of a replay", () =>
  Effect.gen(function* () {
    const { checkout } = makeBank(["refuses", "loses"], { hasGate: true })
    const { close, log, run } = makeRunner(undefined, undefined, withQuickTries)
    assert.strictEqual(yield* run(checkout), "operator")
    yield* close("happened", { receipt: "r1" })
    assert.strictEqual(yield* run(checkout), "succeeded")
    const ticks = (yield* log.read("job")) as ReadonlyArray<{ readonly turn?: { readonly run?: string } }>
    assert.lengthOf(
      ticks.filter(({ turn }) => turn?.run?.endsWith("#0")),
      1
    )
  })
)

it.effect("a commit that never answers is settled by its probe", () =>
  Effect.gen(function* () {
    const { bank, pay } = makeBank(["hangs"], { hasGate: true, probe: "confirms", contract: { repeat: "keyed" } })
    const { finish } = makeRunner()
    const ends = [yield* finish(pay), yield* Effect.andThen(pass(60, 10), finish(pay))]
    assert.deepStrictEqual([ends[1], bank.charges.length], ["succeeded", 1])
  })
)

it.effect("the doubt of a refusal under a bare once names isAnswer", () =>
  Effect.gen(function* () {
    const Pay = Tool.make("pay", {
      parameters: Schema.Struct({ order: Schema.Int }),
      failure: Status,
      contract: Contract.once(["order"]),
      handler: () => Effect.fail({ status: 429 })
    })
    const { doubt, run } = makeRunner()
    assert.strictEqual(yield* run(Fanout.call(Pay, { order: 7 })), "operator")
    assert.include((yield* doubt).error, "isAnswer: Contract.isPlainRefusal")
  })
)

it.effect("of two jobs whose scopes wait for each other, one gives way", () =>
  Effect.gen(function* () {
    const seats: Array<number> = []
    const Hold = Tool.make("hold", {
      parameters: Schema.Struct({ seat: Schema.Int }),
      contract: Contract.once(["seat"]),
      timeout: "3 seconds",
      handler: ({ seat }) =>
        Effect.delay(
          Effect.sync(() => void seats.push(seat)),
          500
        ),
      compensate: ({ params }) => Effect.sync(() => seats.splice(seats.indexOf(params.seat), 1))
    })
    const hold = (order: ReadonlyArray<number>) =>
      Fanout.atomic(Effect.forEach(order, (seat) => Fanout.call(Hold, { seat })))
    const { finish } = makeRunner()
    const ends = yield* Effect.all([finish(hold([1, 2]), "a"), finish(hold([2, 1]), "b")], { concurrency: 2 })
    assert.deepStrictEqual(
      [ends.map((end) => end.slice(0, 6)), seats.toSorted()],
      [
        ["succee", "failed"],
        [1, 2]
      ]
    )
  })
)
