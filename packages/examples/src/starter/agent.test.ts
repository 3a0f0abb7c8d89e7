/**
 * Runs the real agent and tools against the fakes. The shop's books are the judge.
 */
import { Chat } from "@toolscope/agent"
import { Fanout, Inbox, Log, Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Sweep } from "@toolscope/testing"
import { Effect, Layer, Stream } from "effect"
import assert from "node:assert/strict"
import { test } from "node:test"
import { agentOn } from "./agent.ts"
import { fakeModel } from "./fakeModel.ts"
import { Books, startFakeShop } from "./fakeShop.ts"
import { shopAt } from "./shop.ts"
import { Customer, Pay } from "./tools.ts"

const shop = await startFakeShop()
const emptyBooks = Effect.sync(() => (shop.books = new Books()))
const fakes = Layer.merge(fakeModel, shopAt(shop.url))
const agent = agentOn(SqliteLog.make(":memory:")).pipe(Layer.provide(fakes))

/** Sends a message, and returns the text of its reply's last turn. */
const ask = Effect.fn(function* (chatId: string, key: string, text: string) {
  const chat = yield* Chat.Chat
  yield* chat.send(chatId, text, { owner: "ada", key })
  return yield* chat.events(chatId, { owner: "ada" }).pipe(
    Stream.dropUntil((event) => event._tag === "Message" && event.key === key),
    Stream.takeUntil((event) => event._tag === "Ended"),
    Stream.filter((event) => event._tag === "Text"),
    Stream.runCollect,
    Effect.map((texts) => texts.flatMap(({ delta, turn }) => (turn === texts.at(-1)?.turn ? delta : [])).join(""))
  )
})

/** Sends the messages in turn, without any fault, and returns the replies. */
const tell = (...messages: Array<string>): Promise<Array<string>> =>
  emptyBooks.pipe(
    Effect.andThen(Effect.forEach(messages, (text, index) => ask("chat", `m${index}`, text))),
    Effect.provide(agent),
    Effect.runPromise
  )

const assertDoneOnce = ({ mails, payments }: Books): void =>
  assert.deepEqual({ payments: payments.size, mails }, { payments: 1, mails: 1 })

await test("asking again repeats no write", async () => {
  await tell("Pay 7 with visa", "Pay 7 with visa", "Pay 7 with amex")
  assertDoneOnce(shop.books)
})

await test("another spelling is not another order", async () => {
  await tell("Pay 7 with visa", "Pay #7 with visa", "Pay 07 with visa")
  assertDoneOnce(shop.books)
})

await test("the model reads why a card was declined, and another card pays", async () => {
  const [declined] = await tell("Pay 7 with expired", "Pay 7 with visa")
  assert.match(declined!, /The card has expired/)
  assertDoneOnce(shop.books)
})

await test("no crash, Stop, lost response or double click repeats a write", async (t) => {
  const sweep = Sweep.everyFault({
    setup: emptyBooks,
    start: (_, log) => ({ chat: Chat.Chat, layer: agentOn(Effect.succeed(log)).pipe(Layer.provide(fakes)) }),
    messages: ["Pay 7 with visa"],
    invariant: (books, _, { faults, looseEnds }) => {
      assert.ok(books.payments.size <= 1, "paid twice")
      assert.ok(books.mails <= books.payments.size, "more receipts than payments")
      if (looseEnds.length > 0) assert.ok(books.alerts > 0, "an outcome is unknown, and nobody was told")
      const isPaymentUnknown = looseEnds.some(({ tool }) => tool === "pay")
      if (isPaymentUnknown) assert.equal(books.payments.size, 0, "the probe has not found a charge")
      if (faults.length === 0) assertDoneOnce(books)
    }
  })
  const { summary } = await Effect.runPromise(sweep)
  assert.doesNotMatch(summary, /check: [^;]*`/) // such a note names a `tool` that seems to lack a fact
  t.diagnostic(summary)
})

await test("two requests with two cards never both pay, whichever is slow or interrupted", async (t) => {
  const pay = (id: string, card: string) =>
    Fanout.call(Pay, { order: "7", card }).pipe(Session.run({ id }), Effect.result)
  const worker = Log.Current.use((log) => Inbox.work(log, [Pay], { onPerson: () => Effect.void }))
  const setup = Effect.andThen(Effect.forkScoped(worker), emptyBooks)
  const sweep = Sweep.everyRace({
    layer: Layer.mergeAll(Log.layerMemory, shopAt(shop.url), Layer.succeed(Customer, "ada")),
    setup,
    actors: () => ({ first: pay("request-1", "visa"), second: pay("request-2", "amex") }),
    invariant: ({ payments }) => payments.size <= 1
  })
  t.diagnostic((await Effect.runPromise(sweep)).summary)
})
