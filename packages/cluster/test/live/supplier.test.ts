/** A `Program` that orders from a supplier and books the order, and the alerts and requests that it causes. */
import { Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Program, Runner } from "../../src/index.ts"
import { awaitStatus, makeAlerts, onRunner, until } from "./checkout.ts"

class HttpError extends Schema.TaggedError<HttpError>()("HttpError", {
  message: Schema.String,
  status: Schema.Int,
  headers: Schema.Record(Schema.String, Schema.String)
}) {}

const refuse = (status: number, headers = {}) => Effect.fail(new HttpError({ message: `${status}`, status, headers }))

const Purchase = Program.make("Purchase", { input: Schema.String })
const id = "purchase"

type Endpoint = "check" | "order" | "book" | "cancel"

/** `respond` gets the number of the request to its endpoint, from 1. */
const makePurchase = (respond: Partial<Record<Endpoint, (count: number) => Effect.Effect<void, HttpError>>>) => {
  const requestTimes: Record<Endpoint, Array<number>> = { check: [], order: [], book: [], cancel: [] }
  const send = (endpoint: Endpoint) => () =>
    Effect.suspend(() => {
      const count = requestTimes[endpoint].push(Date.now())
      return respond[endpoint]?.(count) ?? Effect.void
    })
  const schemas = { parameters: Schema.Struct({ ref: Schema.String }), failure: HttpError }
  const contract = Contract.once(["ref"], { repeat: "keyed", isAnswer: Contract.isPlainRefusal, landsWithin: 2_500 })
  const Check = Tool.make("check", { ...schemas, contract: Contract.readOnly, handler: send("check") })
  const Order = Tool.make("order", { ...schemas, contract, handler: send("order"), compensate: send("cancel") })
  const Book = Tool.make("book", { ...schemas, contract, handler: send("book") })
  const { alerts, onPerson } = makeAlerts()
  const purchase = Effect.fnUntraced(function* (ref: string) {
    yield* Fanout.call(Check, { ref })
    const writes = Effect.andThen(Fanout.call(Order, { ref }), Fanout.call(Book, { ref }, { final: true }))
    yield* Fanout.unwrap(Fanout.atomic(writes))
  }, Effect.orDie)
  return { alerts, requestTimes, provideRunner: onRunner(Purchase.layer(purchase, { inbox: { onPerson } })) }
}

/** The worker makes a round every second. */
const twoRounds = Effect.sleep(2_200)

describe.concurrent("a purchase", () => {
  it.live("alerts nobody if it is stopped during an order that it then cancels", () => {
    const { alerts, provideRunner, requestTimes } = makePurchase({ order: () => Effect.never })
    return Effect.gen(function* () {
      yield* Purchase.start(id, "a")
      yield* until(() => requestTimes.order.length > 0)
      yield* Purchase.stop(id)
      yield* awaitStatus(Purchase, id, "Failed")
      assert.lengthOf(requestTimes.cancel, 1)
      assert.isEmpty(alerts)
      assert.isEmpty((yield* Inbox.list((yield* Runner.Runner).log)).items)
    }).pipe(provideRunner)
  })

  it.live("alerts if it is stopped during an order that it cannot cancel", () => {
    const { alerts, provideRunner, requestTimes } = makePurchase({
      order: () => Effect.never,
      cancel: () => refuse(409)
    })
    return Effect.gen(function* () {
      yield* Purchase.start(id, "a")
      yield* until(() => requestTimes.order.length > 0)
      yield* Purchase.stop(id)
      yield* until(() => alerts.length > 0)
      assert.strictEqual(alerts[0]?.kind, "undo")
    }).pipe(provideRunner)
  })

  it.live("gives one alert for a refused undo, and tells of its dead job only once that entry is closed", () => {
    const { alerts, provideRunner } = makePurchase({ book: () => refuse(422), cancel: () => refuse(409) })
    return Effect.gen(function* () {
      const { log } = yield* Runner.Runner
      yield* Purchase.start(id, "a")
      yield* until(() => alerts.some(({ kind }) => kind === "undo"))
      yield* twoRounds
      assert.deepStrictEqual(
        alerts.map(({ error, kind, why }) => [kind, error, why]),
        [["undo", "409", "its job could not undo it. To let the runner try again, add its tool to the option tools"]]
      )
      const undoId = alerts[0]!.id
      yield* Inbox.retry(log, undoId)
      yield* until(() => alerts.length === 2)
      assert.include(alerts[1]?.why, "was not given its tool")
      yield* Inbox.close(log, undoId, "kept")
      yield* until(() => alerts.some(({ kind }) => kind === "stalled"))
    }).pipe(provideRunner)
  })

  for (const endpoint of ["check", "order", "cancel"] as const)
    it.live(`waits as long as the Retry-After of its ${endpoint} asks`, () => {
      // an undo would wait for a shorter pause within its own run
      const seconds = 4
      const { provideRunner, requestTimes } = makePurchase({
        ...(endpoint === "cancel" && { book: () => refuse(422) }),
        [endpoint]: (count: number) => (count === 1 ? refuse(429, { "retry-after": `${seconds}` }) : Effect.void)
      })
      return Effect.gen(function* () {
        yield* Purchase.start(id, "a")
        yield* until(() => requestTimes[endpoint].length > 1)
        const [first = 0, second = 0] = requestTimes[endpoint]
        assert.isAtLeast(second - first, seconds * 1_000 - 20)
      }).pipe(provideRunner)
    })
})
