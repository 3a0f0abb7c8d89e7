/** A job that has died, or would wait for itself, says why, and ends once a person has acted. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import { type Duration, Effect, Layer, Queue, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"

class HttpError extends Schema.TaggedError<HttpError>()("HttpError", { status: Schema.Int }) {}

const Job = Program.make("Job", { input: Schema.Void, success: Schema.String })

const begin = Effect.fnUntraced(function* (
  code: Effect.Effect<string, unknown, Runner.Runner>,
  waitFor: Duration.Input = "10 minutes"
) {
  const alerts = yield* Queue.unbounded<Inbox.Entry>()
  const live = Job.layer(() => Effect.orDie(code), {
    inbox: { waitFor, onPerson: (entry) => Queue.offer(alerts, entry) }
  })
  const withRunner = Effect.provide(yield* Layer.build(Layer.provideMerge(live, Runner.sqlite(":memory:"))))
  const { log } = yield* withRunner(Runner.Runner)
  yield* withRunner(Job.start("job", undefined))
  const awaitAlert = (kind: Inbox.Entry["kind"]) =>
    Effect.repeat(Queue.take(alerts), { until: (entry) => entry.kind === kind })
  const awaitEnd = Effect.repeat(Effect.delay(withRunner(Job.status("job")), 50), {
    until: (job) => job?._tag === "Succeeded" || job?._tag === "Failed",
    times: 160
  })
  return { awaitAlert, awaitEnd, log, stop: withRunner(Job.stop("job")) }
})

/** A payment whose first request ends in `failure`. */
const makePayment = (failure: Effect.Effect<never, HttpError>) => {
  const bank = { requests: 0 }
  const Pay = Tool.make("pay", {
    success: Schema.String,
    failure: HttpError,
    contract: Contract.request({ landsWithin: 0 }),
    handler: () => (++bank.requests === 1 ? failure : Effect.succeed("second receipt"))
  })
  return { bank, pay: Fanout.call(Pay) }
}

it.live("names the status of an error without a message in its alert", () =>
  Effect.gen(function* () {
    const { awaitAlert } = yield* begin(makePayment(Effect.fail(new HttpError({ status: 403 }))).pay)
    assert.include((yield* awaitAlert("stalled")).error, "HttpError (status 403)")
  })
)

it.live("ends a job that has died, and its entry, when somebody stops it", () =>
  Effect.gen(function* () {
    const { pay } = makePayment(Effect.fail(new HttpError({ status: 403 })))
    const { awaitAlert, awaitEnd, log, stop } = yield* begin(pay)
    yield* awaitAlert("stalled")
    assert.isTrue(yield* stop)
    assert.strictEqual((yield* awaitEnd)?._tag, "Failed")
    assert.deepStrictEqual((yield* Inbox.list(log)).items, [])
  })
)

it.live("continues a job that has died of a write in doubt, once that is closed as happened", () =>
  Effect.gen(function* () {
    const { bank, pay } = makePayment(Effect.die(new SyntaxError("the receipt is no JSON")))
    const { awaitAlert, awaitEnd, log } = yield* begin(pay)
    yield* Inbox.close(log, (yield* awaitAlert("doubt")).id, "happened", { result: "found receipt" })
    assert.deepInclude(yield* awaitEnd, { _tag: "Succeeded", value: "found receipt" })
    assert.deepStrictEqual([bank.requests, (yield* Inbox.list(log)).items], [1, []])
  })
)

it.live("alerts a person to a job that runs its own id", () =>
  Effect.gen(function* () {
    const { awaitAlert } = yield* begin(Job.run("job", undefined))
    assert.include((yield* Effect.timeout(awaitAlert("stalled"), "8 seconds")).error, "job job waits for itself")
  })
)

/** A booking, and then a read whose service is away, in one atomic scope. */
const makeTrip = () => {
  const hotel = { isDown: true, ledger: [] as Array<string> }
  const Book = Tool.make("book", {
    contract: Contract.request(),
    handler: () => Effect.sync(() => void hotel.ledger.push("book")),
    compensate: () => Effect.sync(() => hotel.ledger.push("cancel"))
  })
  const Quote = Tool.make("quote", {
    success: Schema.String,
    failure: HttpError,
    contract: Contract.readOnly,
    handler: () => (hotel.isDown ? Effect.fail(new HttpError({ status: 503 })) : Effect.succeed("90 euros"))
  })
  return { hotel, trip: Fanout.atomic(Effect.andThen(Fanout.call(Book), Fanout.call(Quote))) }
}

it.live("keeps an atomic scope open during the outage of a read, alerts, and finishes afterwards", () =>
  Effect.gen(function* () {
    const { hotel, trip } = makeTrip()
    const { awaitAlert, awaitEnd, log } = yield* begin(trip, "1500 millis")
    assert.include((yield* awaitAlert("stalled")).error, "HttpError (status 503)")
    hotel.isDown = false
    assert.deepInclude(yield* awaitEnd, { _tag: "Succeeded", value: "90 euros" })
    assert.deepStrictEqual([hotel.ledger, (yield* Inbox.list(log)).items], [["book"], []])
  })
)

it.live("undoes that scope when somebody stops the waiting job", () =>
  Effect.gen(function* () {
    const { hotel, trip } = makeTrip()
    const { awaitAlert, awaitEnd, log, stop } = yield* begin(trip, "100 millis")
    yield* awaitAlert("stalled")
    assert.deepStrictEqual([[...hotel.ledger], yield* stop], [["book"], true])
    assert.strictEqual((yield* awaitEnd)?._tag, "Failed")
    assert.deepStrictEqual([hotel.ledger, (yield* Inbox.list(log)).items], [["book", "cancel"], []])
  })
)
