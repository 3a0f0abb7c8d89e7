/** "Book, then pay" against services that keep a ledger, in processes that can die. */
import { Attempt, Contract, Fanout, Inbox, Log, Refusal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const parameters = Schema.Struct({ trip: Schema.String })
export const trip = { trip: "oslo" }

/** The ledgers hold idempotency keys. */
export const makeShop = ({ booking = Contract.make({ effect: "additive" }), isDeclined = false } = {}) => {
  const rooms = new Set<string>()
  const payments = new Set<string>()
  const enter = (ledger: Set<string>) =>
    Effect.flatMap(
      Effect.service(Attempt.Current),
      (attempt) => (ledger.add(attempt!.idempotencyKey), Effect.sleep(100))
    )
  const Book = Tool.make("book", {
    parameters,
    contract: booking,
    handler: () => enter(rooms),
    compensate: ({ key }) =>
      Effect.delay(
        Effect.sync(() => rooms.delete(key)),
        100
      )
  })
  const Price = Tool.make("price", { contract: Contract.readOnly, handler: () => Effect.sleep(100) })
  const Pay = Tool.make("pay", {
    parameters,
    contract: Contract.once(["trip"]),
    handler: () => (isDeclined ? Effect.delay(Effect.fail(new Refusal("declined")), 100) : enter(payments))
  })
  const book = Fanout.call(Book, trip)
  const pay = Fanout.call(Pay, trip, { final: true })
  const checkout = (between: Effect.Effect<unknown, unknown> = Fanout.call(Price)) =>
    Fanout.atomic(Effect.all([book, between, pay], { discard: true }))
  return { rooms, payments, Book, Price, Pay, tools: [Book, Price, Pay], book, pay, checkout }
}

/** The log of a process that stores so many ticks, and then neither stores nor starts anything. */
export const dyingAfter = (ticks: number, log: Log.Log): Log.Log => {
  let left = ticks
  const death = new Log.LogError({ reason: new Log.Unavailable({ cause: "killed" }) })
  return {
    ...log,
    post: (session, mail) => (left < 0 ? Effect.fail(death) : log.post(session, mail)),
    open: (session) =>
      Effect.map(log.open(session), (opened) => ({
        ...opened,
        append: (tick) => (left-- > 0 ? opened.append(tick) : undefined),
        flush: Effect.suspend(() => (left < 0 ? Effect.fail(death) : opened.flush))
      }))
  }
}

export const listAll = (log: Log.Log) => Effect.map(Inbox.list(log, { review: true }), ({ items }) => items)
