import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Plan, Refusal, Session, Tool } from "@toolscope/core"
import { Effect, Fiber, Logger, Schema } from "effect"
import { TestClock } from "effect/testing"
import { readFileSync } from "node:fs"

class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}
class Busy extends Schema.TaggedError<Busy>()("Busy", {}) {}

type Run = Effect.Effect<unknown, unknown>

const makeShop = ({ asks = "" } = {}) => {
  const did: Array<string> = []
  const note = (what: string) => Effect.sync(() => void did.push(what))
  const Book = Tool.make("book", {
    parameters: Schema.String,
    failure: Declined,
    approval: () => asks === "book",
    contract: Contract.make({ effect: "additive", failure: "nothing" }),
    handler: (what) => Effect.delay(what === "nothing" ? Effect.fail(new Declined()) : note(what), 200),
    compensate: ({ params }) => note(`cancel ${params}`)
  })
  const cards = {
    good: note("pay"),
    bad: Effect.fail(new Declined()),
    refused: Effect.fail(new Refusal("declined")),
    busy: Effect.fail(new Busy()),
    slow: Effect.andThen(note("pay"), Effect.never)
  }
  const Pay = Tool.make("pay", {
    parameters: Schema.Literals(["good", "bad", "refused", "busy", "slow"]),
    failure: Schema.Union([Declined, Busy]),
    approval: () => asks === "pay",
    timeout: "5 seconds",
    contract: Contract.make({ effect: "destructive", isAnswer: (error) => error instanceof Declined }),
    handler: (card): Effect.Effect<void, Busy | Declined | Refusal> => cards[card]
  })
  const Settle = Tool.composite("settle", {
    tools: [Pay],
    parameters: Schema.Literals(["bad", "slow"]),
    failure: Schema.Union([Declined, Busy]),
    handler: (card) => Fanout.call(Pay, card)
  })
  return {
    did,
    Book,
    Pay,
    book: (what = "room"): Run => Fanout.call(Book, what),
    pay: (card: keyof typeof cards): Run => Fanout.call(Pay, card, { final: true }),
    settle: (card: "bad" | "slow"): Run => Fanout.call(Settle, card, { final: true }),
    inTool: (run: Run): Run =>
      Fanout.call(Tool.composite("trip", { tools: [Book, Pay, Settle], handler: () => Effect.ignore(run) }))
  }
}
type Shop = ReturnType<typeof makeShop>

const inTime = Effect.fnUntraced(function* <A, E>(effect: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkChild(effect)
  while (fiber.pollUnsafe() === undefined) {
    for (let i = 0; i < 50; i++) yield* Effect.yieldNow
    yield* TestClock.adjust(100)
  }
  return yield* Fiber.join(fiber)
})

const inOrder = (...runs: Array<Run>): Run => Effect.all(runs)
const together = (...runs: Array<Run>): Run => Effect.all(runs, { concurrency: "unbounded" })
const fails = Effect.fail("no mail")

const sagas: Record<string, readonly [string, (shop: Shop) => Run]> = {
  "keeps the booking of a good card": ["room,pay", ({ book, pay }) => inOrder(book(), pay("good"))],
  "cancels the booking of a declined card": ["room,cancel room", ({ book, pay }) => inOrder(book(), pay("bad"))],
  "cancels the booking after a Refusal": ["room,cancel room", ({ book, pay }) => inOrder(book(), pay("refused"))],
  "keeps the booking after an error that is no refusal": ["room", ({ book, pay }) => inOrder(book(), pay("busy"))],
  "keeps the booking after a timeout": ["room,pay", ({ book, pay }) => inOrder(book(), pay("slow"))],
  "keeps the booking if a sibling fails during it": [
    "room,pay",
    ({ book, pay }) => inOrder(book(), together(pay("slow"), book("nothing")))
  ],
  "leaves only later changes to a later failure": [
    "room,pay,taxi,cancel taxi",
    ({ book, pay }) => inOrder(book(), pay("good"), book("taxi"), fails)
  ],
  "waits for earlier calls": ["room,taxi,pay", ({ book, pay }) => together(inOrder(book(), book("taxi")), pay("good"))],
  "does not overtake the failure of an earlier call": [
    "room,cancel room",
    ({ book, pay }) =>
      inOrder(
        book(),
        together(
          Effect.tapError(book("nothing"), () => Effect.sleep(500)),
          pay("good")
        )
      )
  ],
  "may follow a failure that was handled": [
    "room,pay",
    ({ book, pay }) => inOrder(Effect.ignore(book("nothing")), book(), pay("good"))
  ],
  "may try another card after a refusal": [
    "room,pay",
    ({ book, pay }) => inOrder(book(), Effect.ignore(pay("bad")), pay("good"), fails)
  ],
  "tries no other card after a doubt": [
    "room,pay",
    ({ book, pay }) => inOrder(book(), Effect.ignore(pay("slow")), pay("good"))
  ],
  "runs once if two begin together": [
    "room,pay",
    ({ book, pay }) => together(book(), Effect.ignore(pay("good")), Effect.ignore(pay("good")))
  ],
  "keeps an earlier nested scope": ["room,pay", ({ book, pay }) => inOrder(Fanout.atomic(book()), pay("good"), fails)],
  "is refused in a nested scope": ["room,cancel room", ({ book, pay }) => inOrder(book(), Fanout.atomic(pay("good")))],
  "may be a tool made of tools that is declined": [
    "room,cancel room",
    ({ book, settle }) => inOrder(book(), settle("bad"))
  ],
  "may be a tool made of tools in doubt": ["room,pay", ({ book, settle }) => inOrder(book(), settle("slow"))]
}

for (const isInTool of [false, true])
  describe(`a final call in ${isInTool ? "a tool made of tools" : "a program"}`, () => {
    const scope = (shop: Shop, run: Run): Run =>
      isInTool ? shop.inTool(Fanout.atomic(run)) : Effect.ignore(Fanout.atomic(run))

    for (const [what, [expected, saga]] of Object.entries(sagas))
      it.effect(`${what}, without a log, with one, and in a replay`, () =>
        Effect.gen(function* () {
          const shop = makeShop()
          const program = scope(shop, saga(shop))
          const stored = Session.run(program, { id: "a", log: Log.memory() })
          for (const [run, did] of [
            [program, expected],
            [stored, expected],
            [stored, ""]
          ] as const) {
            yield* inTime(run)
            assert.strictEqual(shop.did.splice(0).join(), did)
          }
        })
      )

    for (const [asks, reply, expected] of [
      ["book", true, "room,pay"],
      ["book", false, ""],
      ["pay", true, "room,pay"],
      ["pay", false, "room,cancel room"],
      ["pay", "stop", "room,cancel room"]
    ] as const)
      it.effect(`survives a suspension for the approval of ${asks} (${reply})`, () =>
        Effect.gen(function* () {
          const [shop, log] = [makeShop({ asks }), Log.memory()]
          const program = scope(shop, together(shop.book(), shop.pay("good")))
          yield* inTime(Effect.flip(Session.run(program, { id: "a", log })))
          const [question] = yield* Session.questions(log, "a")
          if (reply !== "stop") yield* Session.answer(log, "a", question!.id, reply)
          yield* inTime(Effect.exit(Session.run(program, { id: "a", log, stop: reply === "stop" })))
          assert.strictEqual(shop.did.join(), expected)
        })
      )

    for (const last of ["pay", "settle"] as const)
      for (const cut of ["stop", "handOver", "crash"] as const)
        for (const then of ["continues", "is stopped", "fails earlier"])
          it.effect(`keeps the booking after a ${cut} during ${last}, if the replay ${then}`, () =>
            Effect.gen(function* () {
              const [shop, log] = [makeShop(), Log.memory()]
              const saga = (end: Run) => scope(shop, inOrder(shop.book(), end))
              const first = yield* Effect.forkChild(
                Session.run(saga(shop[last]("slow")), {
                  id: "a",
                  log: { ...log },
                  onInterrupt: cut === "stop" ? cut : "handOver"
                })
              )
              yield* inTime(Effect.sleep("1 second"))
              if (cut === "crash") yield* log.open("a")
              yield* inTime(Fiber.interrupt(first))
              const again = saga(then === "fails earlier" ? fails : shop[last]("slow"))
              yield* inTime(Effect.exit(Session.run(again, { id: "a", log, stop: then === "is stopped" })))
              assert.strictEqual(shop.did.join(), "room,pay")
            })
          )
  })

it.effect("a declined final call leaves nothing, so its own error comes out", () =>
  Effect.gen(function* () {
    const { book, pay } = makeShop()
    const checkout = (card: "bad" | "slow") =>
      inTime(Effect.flip(Fanout.unwrap(Fanout.atomic(inOrder(book(), pay(card))))))
    assert.instanceOf(yield* checkout("bad"), Declined)
    assert.match(String(yield* checkout("slow")), /not undone: pay .*unknown.*book .*committed/)
  })
)

it.effect("a call is refused with advice if it is unmarked, not alone, or could be undone from outside", () =>
  Effect.gen(function* () {
    const { Book, did, Pay, pay } = makeShop()
    const errors: Array<unknown> = []
    const noted = (run: Run) => Effect.catch(Fanout.atomic(run), (error) => Effect.sync(() => errors.push(error)))
    const Trip = Tool.make("trip", {
      contract: Contract.compensable({ compensate: () => Effect.void }),
      handler: () => noted(pay("good"))
    })
    const refused: Record<string, Run> = {
      "set its option final": noted(Fanout.call(Pay, "good")),
      "this plan has 2": noted(
        Fanout.run(Plan.all([Plan.call(Book, "room"), Plan.call(Pay, "good")]), { final: true })
      ),
      'the atomic scope around "trip"': Fanout.atomic(Fanout.call(Trip)),
      'firstSuccess or quorum around "trip"': Fanout.run(Plan.firstSuccess([Plan.call(Trip), Plan.call(Trip)]))
    }
    for (const [advice, run] of Object.entries(refused)) {
      yield* inTime(run)
      assert.include(String(errors.pop()), advice)
    }
    assert.isEmpty(did)
  })
)

for (const as of ["happened", "notHappened"] as const)
  it.effect(
    `the inbox names what a final call in doubt keeps, and asks about that only if it has not happened (${as})`,
    () =>
      Effect.gen(function* () {
        const [{ book, settle }, log] = [makeShop(), Log.memory()]
        yield* inTime(Effect.flip(Session.run(Fanout.atomic(inOrder(book(), settle("slow"))), { id: "a", log })))
        const [doubt] = (yield* Inbox.list(log)).items
        assert.deepStrictEqual([doubt!.tool, doubt!.keeps!.map(({ tool }) => tool)], ["pay", ["book"]])
        yield* Inbox.close(log, doubt!.id, as)
        const { items } = yield* Inbox.list(log)
        const expected = as === "happened" ? [] : [["undo", "person", "room", doubt!.keeps![0]!.key]]
        assert.deepStrictEqual(
          items.map(({ key, kind, owner, params }) => [kind, owner, params, key]),
          expected
        )
        for (const { id } of items) yield* Inbox.close(log, id, "kept")
        assert.isEmpty((yield* Inbox.list(log)).items)
      })
  )

// Never rewrite the golden file: users have such logs.
for (const then of ["continues", "fails earlier"])
  it.effect(`a log of 0.5.0 that ends during a final call keeps its booking, if the replay ${then}`, () =>
    Effect.gen(function* () {
      const [{ book, did, pay }, log] = [makeShop(), Log.memory()]
      const ticks = readFileSync(new URL("golden/final-0.5.0.json", import.meta.url), "utf8")
      const { append, flush } = yield* log.open("a")
      for (const tick of JSON.parse(ticks) as Array<Schema.Json>) append(tick)
      yield* flush
      const saga = Fanout.atomic(inOrder(book(), then === "continues" ? pay("slow") : fails))
      yield* inTime(Effect.flip(Session.run(saga, { id: "a", log })))
      assert.isEmpty(did)
      if (then === "fails earlier") return assert.strictEqual(yield* Session.status(log, "a"), "open")
      const { items } = yield* Inbox.list(log)
      assert.deepStrictEqual(
        items.map(({ keeps, tool }) => [tool, keeps?.map((kept) => kept.tool)]),
        [["pay", ["book"]]]
      )
    })
  )

it.effect("a stored Refusal needs no declaration, and logs no warning", () =>
  Effect.gen(function* () {
    const warnings: Array<unknown> = []
    const Charge = Tool.make("charge", {
      contract: Contract.irreversible,
      handler: () => Effect.fail(new Refusal("declined"))
    })
    yield* Fanout.atomic(Fanout.call(Charge, {}, { final: true })).pipe(
      Session.run({ id: "a", log: Log.memory() }),
      Effect.flip,
      Effect.provide(Logger.layer([Logger.make(({ message }) => warnings.push(message))]))
    )
    assert.isEmpty(warnings)
  })
)
